//! Describes scenario-defined programs for `check --expand`.

use crate::plugin::setup::Cells;
use crate::wording::amounts::{between, odds, time};
use crate::wording::describer::Describer;
use crate::wording::values::data_of;
use winstorm_sim::{ProgramSpec, ProgramWrite};

/// Returns one row for each scenario-defined service.
pub(super) fn services(describer: &Describer<'_>) -> Vec<Cells> {
    let mut rows = Vec::new();
    for groups in describer.plan.groups.chunk_by(|a, b| a.template == b.template) {
        for (index, group) in groups.iter().enumerate() {
            for program in &group.programs {
                let is_common = groups.iter().all(|other| other.programs.contains(program));
                if !is_common || index == 0 {
                    let hosts = if is_common { &group.template } else { &group.name };
                    rows.push(vec![program.name.clone(), hosts.clone(), behaviour(program)]);
                }
            }
        }
    }
    rows
}

fn behaviour(program: &ProgramSpec) -> String {
    let start = if program.automatic { "starts automatically" } else { "starts on demand" };
    let starts_in = between(program.starts_in);
    let stops_in = between(program.stops_in);
    let mut lines = vec![format!("{start}; takes {starts_in} to start and {stops_in} to stop")];
    if !program.start_fails.is_never() {
        lines.push(format!("fails to start {} of the time", odds(program.start_fails)));
    }
    if let Some(every) = program.crashes_every {
        lines.push(format!("crashes after {} on average", time(every)));
    }
    for (key, value, data) in &program.needs {
        let data = data.as_ref().map_or(String::new(), |data| format!(" = {}", data_of(data)));
        lines.push(format!("requires {key}\\{value}{data}"));
    }
    let hive = program.hive.map_or(String::new(), |hive| hive.to_lowercase() + " ");
    for ProgramWrite { key, value, data, every } in &program.writes {
        let data = data.as_ref().map_or("an incrementing counter".into(), data_of);
        let every = between(*every);
        lines.push(format!("writes {key}\\{value} = {data} to the {hive}registry every {every}"));
    }
    for file in &program.files {
        lines.push(format!("writes the file {} every {}", file.path, between(file.every)));
    }
    if !program.keeps_open.is_empty() {
        let keys: Vec<String> = program.keeps_open.iter().map(|k| k.to_string()).collect();
        let leaks = if program.leaks_handles { ", even after it stops" } else { "" };
        lines.push(format!("holds open handles to {}{leaks}", keys.join(", ")));
    }
    lines.join("\n")
}
