//! Tests of the hints and warnings of the loader, without any protocol.

use std::path::Path;
use winstorm_scenario::{Diagnostic, Diagnostics, Plugins, SweepPlan, load_text};

/// Loads a scenario of one subnet and one host, to which `more` is appended.
fn load_with(more: &str, varied: &[String]) -> Result<SweepPlan, Diagnostics> {
    let plugins = Plugins::new(&[winstorm_scenario::actions::common_plugin()]).unwrap();
    let text = "title = 't'\nduration = '1h'\nsubnet.a.network = '10.1.0.0/24'\nhost.h.on = 'a'";
    load_text(&plugins, Path::new("t.toml"), format!("{text}\n{more}"), &[], varied)
}

#[track_caller]
fn only_error(more: &str, varied: &[String]) -> Diagnostic {
    let errors = load_with(more, varied).err().expect("the scenario is invalid");
    assert_eq!(errors.len(), 1, "{errors}");
    errors.sorted()[0].clone()
}

#[test]
fn an_unknown_code_page_is_reported_once() {
    for page in [1, 932, 2000] {
        let varied = only_error("", &[format!("code_page=850,{page}")]);
        for error in [varied, only_error(&format!("code_page = {page}"), &[])] {
            assert!(
                error.message.contains(&page.to_string()) && error.message.contains("code page")
            );
        }
    }
}

#[test]
fn a_name_outside_the_code_page_is_not_said_to_be_too_long() {
    let error = only_error("code_page = 866\nhost.h.computer = 'MÜLLER'", &[]);
    assert_eq!(error.hint.as_deref(), Some("set `computer` to another name"));
}

#[test]
fn a_boolean_in_place_of_a_table_gets_a_hint() {
    let error = only_error("host.h.clock = true", &[]);
    assert_eq!(error.message, "expected a table for `clock`, found `true`");
    assert_eq!(error.hint.as_deref(), Some("write {} to use the defaults"));
    assert_eq!(only_error("host.h.clock = false", &[]).hint, None);
    assert_eq!(only_error("kb = true", &[]).hint, None, "`article` is required");
}

#[test]
fn a_key_that_takes_effect_in_an_alternative_causes_no_warning() {
    let warnings = |more| {
        let loaded = load_with(&format!("subnet.a.queue = '2KB'\n{more}"), &[]);
        loaded.unwrap_or_else(|errors| panic!("{errors}")).plan.notes.len()
    };
    assert_eq!(warnings(""), 1);
    assert_eq!(warnings("vary.'subnet.a.bandwidth' = ['1Mbit/s']"), 0);
    assert_eq!(warnings("vary.line.slow = { 'subnet.a.bandwidth' = '1Mbit/s' }"), 0);
}
