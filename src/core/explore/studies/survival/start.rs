//! The state from which every case starts: the scenario without its own events, but with its defects.

use crate::studies::ALL_INVARIANTS;
use crate::studies::scenario_text::flattened;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimDuration, SortedSet};
use winstorm_language::document::{quoted, quoted_list, write_value};
use winstorm_language::tables::{HostKeys, ScenarioKeys};
use winstorm_scenario::observation::serving::is_server;
use winstorm_scenario::{
    Boot, Defect, Edit, FaultPlan, InvalidEdit, Plan, Resilience, SweepPlan, Variation, path_of,
};

/// The time that is added to the scenario's duration, so that no run reaches its end.
const EXTRA_DURATION: SimDuration = SimDuration::from_days(4);
/// The name of the workload that a scenario gets if it has nothing else to judge.
const ASSUMED_LOOKUPS: &str = "assumed-lookups";
/// The keywords of the workloads that switch hosts off.
const SWITCHING_OFF: [&str; 2] = ["routine", "churn"];
/// The name of the workload that powers on the clients of the routines that are left out.
const FIRST_BOOTS: &str = "first-boots";
/// The mean time between two of those boots, at which no server is overloaded.
const BOOT_INTERVAL: SimDuration = SimDuration::from_millis(100);

/// The findings about a scenario that accompany its table; see the table's fields of the same names.
#[derive(Clone, Default)]
pub(super) struct Remarks {
    /// See [`Setting::kept_on`](super::setting::Setting::kept_on).
    pub kept_on: SortedSet<String>,
    pub already_out: Vec<String>,
    pub warnings: Vec<String>,
    pub notes: Vec<String>,
}

/// Returns the contribution of each plugin to the survival table of `plan`.
pub(crate) fn contributions(plan: &Plan) -> Vec<Resilience> {
    plan.plugins.iter().map(|plugin| (plugin.reporting.resilience)(plan)).collect()
}

/// Returns the network, hosts and workloads of `loaded`, with `seed`, and with no other expectation than the
/// invariants. A fault that lasts for the whole run describes the network, and is kept.
pub(super) fn quiet_plan(
    loaded: &SweepPlan,
    seed: u64,
    remarks: &mut Remarks,
) -> Result<Plan, InvalidEdit> {
    use ScenarioKeys as Keys;
    // In this form each fault has an entry of its own, and a row's scenario needs no included file.
    let flat =
        loaded.plan.loader().load(&flattened(loaded), &[format!("{}={seed}", Keys::SEED)], &[]);
    let flat = flat.map_err(|errors| InvalidEdit(errors.to_string()))?.plan;

    let mut edits =
        vec![Edit::set(Keys::DURATION, (flat.duration + EXTRA_DURATION).to_exact_string())];
    for key in [Keys::STEP, Keys::EXPECT, Keys::PROBE, Keys::SWARM, Keys::IMPACT, Keys::RELIABILITY]
    {
        edits.extend(flat.source.get(key).map(|_| Edit::remove(key)));
    }
    for (index, fault) in flat.faults.iter().enumerate() {
        if flat.swarm.is_some() || fault.is_event() {
            edits.push(removal_of_fault(index));
        }
    }
    let plugins = contributions(&flat);
    let assumed_lookups = plugins.iter().find_map(|plugin| plugin.assumed_lookups.clone());
    let has_services = plugins.iter().any(|plugin| !plugin.reaction_time.is_zero());
    remarks.warnings.extend(plugins.iter().flat_map(|plugin| plugin.omissions.clone()));
    remarks.warnings.extend(ending_lookups(&flat));
    for adjustment in plugins.into_iter().flat_map(|plugin| plugin.adjustments) {
        edits.extend(adjustment.edits);
        remarks.notes.push(adjustment.label);
    }
    let mut quiet = flat.varied(&edits)?;
    if flat.faults.len() > quiet.faults.len() || !flat.steps.is_empty() {
        let note = "The scenario's own faults and steps are left out. To start from a failed part, give its \
                    fault `at = \"0s\"` and no `lasts`.";
        remarks.notes.push(note.into());
    }
    quiet = with_hosts_kept_on(quiet, flat.duration, remarks)?;

    if !has_services
        && !quiet.has_lookups()
        && let Some(workload) = assumed_lookups
    {
        quiet = quiet
            .varied(&[Edit::set(format!("{}.{ASSUMED_LOOKUPS}", Keys::WORKLOAD), workload)])?;
        let warning = "No workload looks up names, so the hosts are assumed to look up each other.";
        remarks.warnings.push(warning.into());
    }
    // The expectation is an error in a scenario to which no invariant applies.
    Ok(quiet.varied(&[Edit::set(Keys::EXPECT, format!("[{ALL_INVARIANTS}]"))]).unwrap_or(quiet))
}

/// Returns `plan` without the workloads that switch hosts off. A host that is off when a case is judged
/// misses no name and no lease, so the failure would pass for survived. The scenario lasts for `planned`.
fn with_hosts_kept_on(
    plan: Plan,
    planned: SimDuration,
    remarks: &mut Remarks,
) -> Result<Plan, InvalidEdit> {
    let path = |name: &str| path_of(&[ScenarioKeys::WORKLOAD, name].map(String::from));
    let switches_off = |name: &str| {
        SWITCHING_OFF.iter().any(|key| plan.source.get(&format!("{}.{key}", path(name))).is_some())
    };
    let names = plan.workloads.iter().map(|entry| &*entry.name);
    let left_out = Vec::from_iter(names.filter(|name| switches_off(name)));
    if left_out.is_empty() {
        return Ok(plan);
    }
    remarks.notes.push(format!(
        "The hosts of {} stay on, because a host that is off shows no harm.",
        abbreviate_list(&left_out)
    ));

    for entry in plan.workloads.iter().filter(|entry| left_out.contains(&&*entry.name)) {
        remarks.kept_on.extend(entry.workload.hosts.iter().map(|&host| plan.name_of(host).into()));
    }

    // In this form no workload is a template, so that each can be removed by its name.
    let workloads = plan.source.get(ScenarioKeys::WORKLOAD);
    let mut edits =
        Vec::from_iter(workloads.map(|all| Edit::set(ScenarioKeys::WORKLOAD, write_value(all))));
    edits.extend(left_out.iter().map(|name| Edit::remove(path(name))));
    let kept_on = plan.varied(&edits)?;

    // These have lost the routine that powered them on, and would all boot in the same instant.
    let mut clients = Vec::new();
    for (before, after) in plan.hosts.iter().zip(&kept_on.hosts) {
        if before.boot != Boot::Unspecified && after.boot == Boot::Unspecified && !is_server(after)
        {
            clients.push(&*before.name);
        }
    }
    if clients.is_empty() {
        return Ok(kept_on);
    }
    let within = (BOOT_INTERVAL * clients.len() as u64).min(planned / 4);
    let boots = format!(
        "{{ boot_storm = {{ hosts = {}, at = \"0s\", within = {} }} }}",
        quoted_list(clients),
        quoted(&within.to_exact_string())
    );
    // That workload refuses a host that resolves no names. All then boot as in a scenario without a routine.
    Ok(kept_on.varied(&[Edit::set(path(FIRST_BOOTS), boots)]).unwrap_or(kept_on))
}

/// Returns a sentence about the workloads of lookups that have an `until`. They are not prolonged, because
/// they may be a burst.
fn ending_lookups(plan: &Plan) -> Option<String> {
    let names = abbreviate_list(lookups_with("until", plan));
    (!names.is_empty())
        .then(|| format!("The lookups of {names} have an `until`, after which no harm shows."))
}

/// Returns the names of the workloads of lookups that have `key`.
pub(super) fn lookups_with<'a>(key: &str, plan: &'a Plan) -> Vec<&'a str> {
    let path = |name| path_of(&[ScenarioKeys::WORKLOAD, name, "lookups", key].map(String::from));
    let names = plan.workloads.iter().map(|entry| &*entry.name);
    names.filter(|name| plan.source.get(&path(name)).is_some()).collect()
}

/// Returns what is not in order in the `quiet` plan.
pub(super) fn defects(quiet: &Plan) -> Vec<Defect> {
    let mut defects = Vec::new();
    for (index, fault) in quiet.faults.iter().enumerate() {
        let (description, repair) = if fault.has_own_label {
            (fault.label.clone(), format!("repair {}", fault.label))
        } else {
            (
                fault.what.description.clone(),
                format!("end the fault \"{}\"", fault.what.description),
            )
        };
        defects.push(Defect {
            description,
            repair: Variation::new(repair, [removal_of_fault(index)]),
        });
    }

    let off = Vec::from_iter(
        quiet.hosts.iter().filter(|host| host.boot == Boot::Off).map(|host| &*host.name),
    );
    if !off.is_empty() {
        let names = abbreviate_list(&off);
        let boot = |name| {
            Edit::set(path_of(&[ScenarioKeys::HOST, name, HostKeys::BOOT].map(String::from)), "0s")
        };
        defects.push(Defect {
            description: format!("{names} {} off", if off.len() == 1 { "is" } else { "are" }),
            repair: Variation::new(format!("start {names}"), off.into_iter().map(boot)),
        });
    }
    defects.extend(contributions(quiet).into_iter().flat_map(|plugin| plugin.defects));
    defects
}

/// Returns the overrides that make the change `variation` of the quiet plan in the `original` scenario, whose
/// faults have other numbers.
pub(super) fn overrides_in(original: &Plan, variation: &Variation) -> Vec<String> {
    let mut renumbered = variation.clone();
    let mut kept = 0;
    let in_one_entry = |a: &FaultPlan, b: &FaultPlan| a.bundle.is_some() && a.bundle == b.bundle;
    for (entry, faults) in original.faults.chunk_by(in_one_entry).enumerate() {
        for _ in faults.iter().filter(|fault| !fault.is_event()) {
            if variation.edits == [removal_of_fault(kept)] {
                renumbered.edits = vec![removal_of_fault(entry)];
            }
            kept += 1;
        }
    }
    renumbered.overrides()
}

fn removal_of_fault(index: usize) -> Edit {
    Edit::remove(format!("{}.{}", ScenarioKeys::FAULT, index + 1))
}
