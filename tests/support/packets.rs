//! Checks the decoded fields of the packets that a run sends.

use std::collections::BTreeMap;
use std::sync::Arc;
use winstorm_explore::{RunOptions, TraceLine, describe_packet, packet_fields};
use winstorm_scenario::Plan;
use winstorm_sim::net::PacketEvent;

/// Runs `plan` and decodes the first packet of each kind, also with each byte corrupted and
/// truncated to each length.
///
/// `expected` pairs a protocol and label, such as `nbt query`, with consecutive rows of that
/// packet, such as `1 Question; 2 Name: FILES<20>`. Each row starts with its depth.
///
/// # Panics
///
/// Panics if an expected packet is not sent or lacks the rows.
pub fn check_fields(plan: impl Into<Arc<Plan>>, expected: &[(&str, &str)]) {
    let (plan, mut first) = (plan.into(), BTreeMap::new());
    let mut tracer = |line: &TraceLine<'_>| {
        for event in line.packet_events {
            if let PacketEvent::Sent { header, payload, .. } = event {
                let description = describe_packet(&plan, header, payload);
                let kind = format!("{} {}", description.protocol, description.label);
                first.entry(kind).or_insert_with(|| (*header, payload.clone()));
            }
        }
    };
    let options = RunOptions { tracers: vec![&mut tracer], ..RunOptions::default() };
    winstorm_explore::run("", &plan, options).expect("the plan is valid");
    for (header, payload) in first.values() {
        for index in 0..payload.len() {
            packet_fields(&plan, header, &payload[..index]);
            for byte in [0, 0xFF, payload[index] ^ 1] {
                let mut corrupted = payload.clone();
                corrupted[index] = byte;
                packet_fields(&plan, header, &corrupted);
            }
        }
    }
    for &(kind, rows) in expected {
        let (header, payload) =
            first.get(kind).unwrap_or_else(|| panic!("no {kind} among {:?}", first.keys()));
        let mut found = String::new();
        for (depth, name, value) in packet_fields(&plan, header, payload).rows {
            let colon = if value.is_empty() { "" } else { ": " };
            found += &format!("{depth} {name}{colon}{value}; ");
        }
        assert!(found.contains(&format!("{rows};")), "{kind}: expected `{rows}` in `{found}`");
    }
}
