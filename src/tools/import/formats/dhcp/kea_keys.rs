//! Finds the keys of a Kea configuration that are not imported.

use super::kea::{LINE, line};
use crate::facts::Export;
use crate::formats::text::keywords::is_listed;
use crate::formats::text::lines::LineIssue;
use serde_json::Value;

/// The keys that are read, as `(parents, keys)`. The parent of an object is the key that holds the
/// object or its list.
const READ: [(&str, &str); 15] = [
    ("*", "Dhcp4 arguments"),
    ("Dhcp4", "shared-networks hooks-libraries dhcp-ddns"),
    ("Dhcp4 shared-networks", "subnet4"),
    ("Dhcp4 subnet4", "reservations"),
    ("Dhcp4 shared-networks subnet4", "reservations-global reservation-mode"),
    ("Dhcp4 client-classes", "option-def"),
    (
        "Dhcp4 shared-networks subnet4 pools reservations client-classes",
        "option-data valid-lifetime max-valid-lifetime client-classes",
    ),
    (
        "shared-networks subnet4 pools",
        "name subnet pools pool client-class require-client-classes evaluate-additional-classes",
    ),
    ("reservations", "ip-address hostname"),
    ("client-classes", "name test only-if-required only-in-additional-list"),
    ("option-data", "data csv-format never-send client-classes"),
    ("option-data option-def", "name code space"),
    ("option-def", "type array record-types encapsulate"),
    ("high-availability", "this-server-name peers"),
    ("peers", "name role url"),
];
/// The keys that do not affect name resolution, whatever they contain. The parameters of DNS
/// updates are among them, because `enable-updates` is reported.
const HARMLESS: &str = "4o6-* adaptive-lease-time-threshold allocator always-send authoritative \
    boot-file-name cache-max-age cache-threshold calculate-tee-times circuit-id client-id command \
    comment compatibility Control-agent control-socket* ddns-* decline-probation-period \
    dhcp-queue-control dhcp4o6-port Dhcp6 duid early-global-reservations-lookup echo-client-id \
    enable-updates+false expired-leases-processing flex-id generated-prefix hash \
    host-reservation-identifiers hostname-char-* hw-address id interface interfaces-config \
    ip-reservations-unique lease-database loggers Logging match-client-id max-queue-size \
    min-valid-lifetime multi-threading ncr-format ncr-protocol next-server \
    offer-lifetime override-*-update parameters parked-packet-limit pool-id qualifying-suffix \
    rebind-timer relay renew-timer replace-client-name reservations-in-subnet+true \
    reservations-lookup-first reservations-out-of-pool result sanity-checks sender-ip sender-port \
    server-hostname server-ip server-port server-tag service stash-agent-options \
    statistic-default-* store-extended-info t1-percent t2-percent text user-context";
/// The keys of a high availability relationship or its peers that only control the protocol.
const FAILOVER_PROTOCOL: &str = "auto-failover basic-auth-* cert-file delayed-updates-limit \
    heartbeat-delay key-file max-*-delay max-rejected-lease-updates max-unacked-* mode \
    require-client-certs restrict-commands send-lease-updates state-machine sync-leases \
    sync-page-limit sync-timeout trust-anchor wait-backup-ack";
/// The hook libraries that change neither options nor names.
const HARMLESS_HOOKS: &str = "*_cmds.so *_bootp.so *_flex_id.so *_ha.so *_lease_query.so \
    *_legal_log.so *_limits.so *_mysql.so *_perfmon.so *_pgsql.so *_ping_check.so";

/// Reports the keys in `value` that are not read. `parent` is the key that holds `value`.
pub(crate) fn report_unread(value: &Value, parent: &str, export: &mut Export) {
    for item in value.as_array().into_iter().flatten() {
        report_unread(item, parent, export);
    }
    for (key, child) in value.as_object().into_iter().flatten() {
        // The entries that hold the line numbers have no line number themselves.
        let Some(number) = value[format!("{LINE}{key}")].as_u64() else { continue };
        if READ
            .iter()
            .any(|(parents, keys)| is_listed(&[parent], parents) && is_listed(&[key], keys))
        {
            report_unread(child, key, export);
        } else if let ("parameters", Some(relationships)) = (&**key, child.get("high-availability"))
        {
            report_unread(relationships, "high-availability", export);
        } else if matches!(parent, "high-availability" | "peers")
            && is_listed(&[key], FAILOVER_PROTOCOL)
        {
            export.warn(line(number), LineIssue::IRRELEVANT);
        } else {
            export.warn(line(number), issue(key, child));
        }
    }
}

/// Returns `true` if `value` has a key for classes that the stable releases before Kea 3.0 refuse.
/// `parent` is the key that holds `value`.
pub(crate) fn needs_kea_3(value: &Value, parent: &str) -> bool {
    let is_new = |key: &str| match key {
        "client-classes" => {
            matches!(parent, "shared-networks" | "subnet4" | "pools" | "option-data")
        }
        _ => matches!(key, "evaluate-additional-classes" | "only-in-additional-list"),
    };
    match value {
        Value::Array(items) => items.iter().any(|item| needs_kea_3(item, parent)),
        Value::Object(members) => {
            members.iter().any(|(key, child)| is_new(key) || needs_kea_3(child, key))
        }
        _ => false,
    }
}

fn issue(key: &str, value: &Value) -> LineIssue {
    match (key, value) {
        (_, Value::Array(items)) if items.is_empty() => LineIssue::IRRELEVANT,
        ("hosts-database" | "hosts-databases" | "config-control", _) => {
            "settings that Kea keeps in a database are not read".into()
        }
        ("enable-updates", Value::Bool(true)) => LineIssue::DNS_UPDATES,
        ("library", Value::String(path)) => LineIssue::unless_listed(&[path], HARMLESS_HOOKS),
        _ => LineIssue::unless_listed(&[key, &value.to_string()], HARMLESS),
    }
}
