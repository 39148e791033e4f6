//! Key names: GUIDs derived from the cluster's identity and an object number, and their parsing.

use crate::machines::wire::{GroupId, NetworkId, ResourceId};
use winstorm_base::hash_path;

/// The kind of object that a GUID identifies.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum GuidKind {
    Cluster,
    Group,
    Resource,
    Network,
    Interface,
}

impl GuidKind {
    fn name(self) -> &'static str {
        match self {
            GuidKind::Cluster => "Cluster",
            GuidKind::Group => "Group",
            GuidKind::Resource => "Resource",
            GuidKind::Network => "Network",
            GuidKind::Interface => "Interface",
        }
    }
}

/// Returns the GUID of an object in the cluster `instance`. The last four hex digits are the
/// object's number.
pub(super) fn guid(instance: &str, kind: GuidKind, number: u16) -> String {
    let kind = kind.name();
    let decimal = number.to_string();
    let mut text = String::with_capacity(64);
    text.extend([instance, "/", kind, "/", &decimal]);
    let high = hash_path(&text);
    text.clear();
    text.extend([&decimal, "/", kind, "/", instance]);
    let low = hash_path(&text);
    let low = low << 48 | (low >> 32) << 16 | u64::from(number);

    // Every lookup of an object needs its GUID, and `format!` would take most of the time.
    text.clear();
    for (place, byte) in (u128::from(high) << 64 | u128::from(low)).to_be_bytes().iter().enumerate()
    {
        if matches!(place, 4 | 6 | 8 | 10) {
            text.push('-');
        }
        for digit in [byte >> 4, byte & 0xF] {
            text.push(char::from(b"0123456789abcdef"[usize::from(digit)]));
        }
    }
    text
}

/// Returns the object number in a GUID, or `None` if the GUID does not belong to this cluster and
/// kind.
fn number(instance: &str, kind: GuidKind, text: &str) -> Option<u16> {
    let digits = text.get(text.len().checked_sub(4)?..)?;
    let number = u16::from_str_radix(digits, 16).ok()?;
    guid(instance, kind, number).eq_ignore_ascii_case(text).then_some(number)
}

pub(super) fn group(instance: &str, text: &str) -> Option<GroupId> {
    number(instance, GuidKind::Group, text).map(GroupId)
}

pub(super) fn resource(instance: &str, text: &str) -> Option<ResourceId> {
    number(instance, GuidKind::Resource, text).map(ResourceId)
}

pub(super) fn network(instance: &str, text: &str) -> Option<NetworkId> {
    u8::try_from(number(instance, GuidKind::Network, text)?).ok().map(NetworkId)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_guid_is_read_back_in_its_own_cluster_only() {
        let text = guid("alpha", GuidKind::Resource, 0x1F);
        assert_eq!(text, "cb2257ab-a654-8071-e731-8912996f001f");
        assert_eq!(resource("alpha", &text), Some(ResourceId(0x1F)));
        assert_eq!(resource("alpha", &text.to_uppercase()), Some(ResourceId(0x1F)));
        assert_eq!(resource("beta", &text), None);
        assert_eq!(group("alpha", &text), None);
        assert_eq!(resource("alpha", "äöü"), None);
        assert_eq!(resource("alpha", ""), None);
    }
}
