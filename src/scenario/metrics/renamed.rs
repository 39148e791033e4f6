//! The names that metrics had in earlier versions.

/// The renamed metrics: the first component of the name, the old last component, and the new one.
/// A fault's label or a cluster's name may appear between the two.
const RENAMED: [(&str, &str, &str); 16] = [
    ("fault", "detect_time", "detection_time"),
    ("fault", "recover_time", "recovery_time"),
    ("fault", "converge_time", "convergence_time"),
    ("fault", "messages_spent", "packets_sent"),
    ("cluster", "detect", "detection_time"),
    ("cluster", "arbitrate", "arbitration_time"),
    ("cluster", "online", "online_time"),
    ("cluster", "breaches", "violations"),
    ("browser", "breaches", "violations"),
    ("wins", "answered_yes", "positive_responses"),
    ("wins", "answered_no", "negative_responses"),
    ("dns", "answered_yes", "positive_responses"),
    ("dns", "answered_no", "negative_responses"),
    ("lookup", "ghost", "host_down"),
    ("lookup", "prompt", "within_1s"),
    ("databases", "disagree_total", "total_divergence_time"),
];

/// Returns the current name of the metric that an earlier version called `old`, or `None` if no such
/// metric was renamed.
///
/// Placeholders keep their values: `fault.outage.detect_time` gives `fault.outage.detection_time`.
/// Look `old` up in the catalog first, because a cluster or group may itself be called `broken`.
pub fn current_name(old: &str) -> Option<String> {
    let mut parts: Vec<&str> = old.split('.').collect();
    match &mut parts[..] {
        ["cluster", word @ "broken", _] | ["cluster", _, word @ "broken", _] => *word = "violated",
        [first, .., last] => {
            let (_, _, new) = RENAMED.iter().find(|(area, old, _)| area == first && old == last)?;
            *last = new;
        }
        _ => return None,
    }
    Some(parts.join("."))
}

#[cfg(test)]
mod tests {
    use super::current_name;

    #[test]
    fn placeholders_keep_their_values() {
        for (old, new) in [
            ("lookup.ghost", Some("lookup.host_down")),
            ("fault.cut.2.recover_time", Some("fault.cut.2.recovery_time")),
            ("cluster.mars.online", Some("cluster.mars.online_time")),
            ("cluster.broken.one-owner", Some("cluster.violated.one-owner")),
            ("cluster.mars.broken.one-owner", Some("cluster.mars.violated.one-owner")),
            ("lookup.failed", None),
            ("ghost", None),
        ] {
            assert_eq!(current_name(old).as_deref(), new);
        }
    }
}
