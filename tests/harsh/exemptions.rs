//! The steps and faults whose harm the repairs do not undo.
//!
//! An exemption applies only if the failure disappears when the exempt entries are removed. Except
//! for the invariants that it names, it never excuses a violated invariant or a panic.

use crate::network::Family;

pub(crate) struct Exemption {
    pub keywords: &'static [&'static str],
    families: &'static [Family],
    pub invariants: &'static [&'static str],
    pub reason: &'static str,
}

const CLUSTERS: &[Family] = &[Family::Disk, Family::Majority];

const ALL: &[Exemption] = &[
    Exemption {
        keywords: &["delete_file", "damage_file", "replace_disk", "set_signature"],
        families: CLUSTERS,
        invariants: &[
            "nothing-committed-lost",
            "newest-is-restored",
            "saved-is-restored",
            "restored-was-saved",
        ],
        reason: "a step destroyed a file or disk that only a backup brings back",
    },
    Exemption {
        keywords: &["change_password"],
        families: &[Family::Disk],
        invariants: &[],
        reason: "before Server 2003, a new password keeps restarted nodes out (Q317232)",
    },
    Exemption {
        keywords: &["netbios_off", "set_wins_servers", "set_partners", "set_dhcp_options"],
        families: &[Family::Names],
        invariants: &[],
        reason: "a step left hosts with settings that cannot work",
    },
    Exemption {
        keywords: &["add_static", "put_record", "claim", "delete_record", "delete_owner"],
        families: &[Family::Names],
        invariants: &[],
        reason: "a step forged a record, or deleted it on one server only",
    },
];

pub(crate) fn of(family: Family) -> impl Iterator<Item = &'static Exemption> {
    ALL.iter().filter(move |exemption| exemption.families.contains(&family))
}

pub(crate) fn exist_for(keyword: &str, family: Family) -> bool {
    of(family).any(|exemption| exemption.keywords.contains(&keyword))
}
