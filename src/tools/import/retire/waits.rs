//! The steps of a checklist that say how long to wait, why, and how to skip the wait.

use super::checklist::{Note, Step};
use super::commands::{Script, Shell};
use super::schedule::{NegativeCaches, Phase, Schedule, Wait};
use winstorm_base::figures::{abbreviate_list, duration};

const WHY_FIRST_LEASES: &str = "A client gets the new options only when it renews its lease. Until \
    then, it still needs WINS. If a computer that others look up was switched off during this wait, \
    continue only when it has started again.";
const WHY_NETBIOS_LEASES: &str = "A client gets the new options only when it renews its lease. \
                                  Until then, it relies on what the next steps take away.";
const LEASE_NOTE: &str = "To skip the wait, renew every client's lease, on Windows with `ipconfig \
                          /renew`. VPN clients get the new settings when they reconnect.";
const AFTER_LEASES: &str = "The time counts from the last renewal, because a client that registers \
                            its name in DNS does so only once it has the new options.";
const WHY_REPLICATION: &str = "A client that moves sooner can miss a name that was registered shortly \
    before. To skip the wait, make the servers replicate now, until all have the same records.";
const DURING_THE_MOVE: &str = "Until all hosts have moved, a computer that starts or changes its address \
    can stay unknown to the other servers for this long. Make them replicate after each such event.";
const FLUSH_CLIENTS: &str = "the DNS cache of every client (`ipconfig /flushdns`, or `resolvectl \
                             flush-caches` with systemd-resolved)";
const FLUSH_SERVERS: &str = "`Clear-DnsServerCache -Force` on Windows, `rndc flush` for BIND, or \
                             else a restart of the service";

/// Returns the steps for the waits of `schedule`.
pub(super) fn wait_steps(schedule: &Schedule) -> Vec<Step> {
    let mut steps = Vec::new();
    for (&phase, wait) in &schedule.waits {
        match wait {
            Wait::Leases { longest, has_endless } => {
                if *has_endless {
                    steps.push(renewal_step(phase));
                }
                if !longest.is_zero() {
                    let reason = "until every lease is renewed";
                    let why = if phase == Phase::FirstLeases {
                        WHY_FIRST_LEASES
                    } else {
                        WHY_NETBIOS_LEASES
                    };
                    steps.push(Step::wait(phase, *longest, reason, &format!("{why} {LEASE_NOTE}")));
                }
            }
            Wait::Replication(time) => {
                let reason = "until the WINS servers have replicated";
                let mut step = Step::wait(phase, *time, reason, WHY_REPLICATION);
                step.notes.push(Note::Warning(DURING_THE_MOVE.into()));
                steps.push(step);
            }
            Wait::NegativeCaches(caches) => {
                let mut step = cache_step(phase, caches);
                if schedule.waits.contains_key(&Phase::FirstLeases) {
                    step.notes.insert(1, Note::Remark(AFTER_LEASES.into()));
                }
                steps.push(step);
            }
        }
    }
    steps
}

fn renewal_step(phase: Phase) -> Step {
    let renew = "Run `ipconfig /renew`, or restart the computer.";
    Step::new(
        phase,
        "Renew the leases that never expire".into(),
        vec!["each computer with an infinite lease".into()],
        Script::single(Shell::Manual, renew, "Renew again once the options are restored."),
    )
}

fn cache_step(phase: Phase, caches: &NegativeCaches) -> Step {
    let NegativeCaches { time, zone, forwarders, .. } = caches;
    let ttl = duration(caches.ttl.as_secs_f64());
    let source = if *time < caches.ttl {
        let guessed = if caches.is_ttl_guessed { ", a guess" } else { "" };
        format!(
            "No client of the scenario keeps that response for longer than this wait. If you have \
             a cache that the scenario lacks, such as a forwarder or systemd-resolved, wait for \
             the negative TTL of {zone} instead ({ttl}{guessed})."
        )
    } else {
        format!("A cache can keep the response for the whole negative TTL of {zone}.")
    };
    let why = format!(
        "Caches may still hold the response that the new names do not exist. Until it expires, \
         clients find those names only as they did before. {source}"
    );
    let mut step = Step::wait(phase, *time, "until cached negative DNS responses expire", &why);
    if caches.is_ttl_guessed && *time == caches.ttl {
        step.notes.push(Note::Warning(format!(
            "This time is a guess, because the scenario gives no `negative_ttl` for {zone}. Wait \
             for the smaller of the SOA record's TTL and its minimum, if that is longer."
        )));
    }
    step.notes.push(Note::Remark(if forwarders.is_empty() {
        format!("To skip the wait, clear {FLUSH_CLIENTS}.")
    } else {
        format!(
            "To skip the wait, first clear the caches of the forwarding DNS servers ({}), each \
             after the servers that it forwards to: {FLUSH_SERVERS}. Then clear {FLUSH_CLIENTS}.",
            abbreviate_list(forwarders)
        )
    }));
    step
}
