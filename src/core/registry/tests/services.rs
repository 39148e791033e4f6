//! Tests of reading and writing service parameters.

use super::*;
use crate::services::wins::{
    ConsistencyCheck, PullPartner, PullRules, PushPartner, WinsParameters, WinsSettings,
};
use crate::services::{SERVICES, ServiceEntry, StartType, TimeOfDay, dhcp, wins};
use std::net::Ipv4Addr;

const WINS_TEXT: &str = r#"Windows Registry Editor Version 5.00

[HKEY_LOCAL_MACHINE\System\CurrentControlSet\Services\Wins\Parameters]
"RefreshInterval"=dword:0007e900
"tombstoneinterval"=dword:0007e900
"VerifyInterval"="soon"
"DbFileNm"="f:\\wins\\wins.mdb"
"DoBackupOnTerm"=dword:00000001
"BurstQueSize"=dword:000001f4
"UseRplPnrs"=dword:00000001
"SomethingElse"=dword:00000007

[HKEY_LOCAL_MACHINE\System\CurrentControlSet\Services\Wins\Parameters\ConsistencyCheck]
"TimeInterval"=dword:00015180
"SpTime"="02:00:00"

[HKEY_LOCAL_MACHINE\System\CurrentControlSet\Services\Wins\Parameters\Datafiles]
"DFile1"="c:\\one"
"DFile2"=hex(2):25,00,41,00,25,00,00,00

[HKEY_LOCAL_MACHINE\System\CurrentControlSet\Services\Wins\Partners]
"PersonaNonGrata"=hex(7):31,00,00,00,00,00

[HKEY_LOCAL_MACHINE\System\CurrentControlSet\Services\Wins\Partners\Pull]
"InitTimeReplication"=dword:00000001

[HKEY_LOCAL_MACHINE\System\CurrentControlSet\Services\Wins\Partners\Pull\10.1.0.2]
"TimeInterval"=dword:00000708
"SpTime"="25:00:00"

[HKEY_LOCAL_MACHINE\System\CurrentControlSet\Services\Wins\Partners\Pull\wins-2]

[HKEY_LOCAL_MACHINE\System\CurrentControlSet\Services\Wins\Partners\Push\10.1.0.2]
"UpdateCount"=dword:00000014
"OnlyDynRecs"=dword:00000001
"#;

fn address(last: u8) -> Ipv4Addr {
    Ipv4Addr::new(10, 1, 0, last)
}

#[test]
fn wins_reads_what_an_administrator_wrote() {
    let mut registry = Registry::with_hives();
    registry.import(WINS_TEXT).expect("import");
    let parsed = WinsSettings::read(&registry);
    let settings = parsed.settings;
    let parameters = WinsParameters {
        refresh_interval: Some(518_400),
        tombstone_interval: Some(518_400),
        db_file: Some(r"f:\wins\wins.mdb".into()),
        backup_on_termination: Some(true),
        burst_queue_size: Some(500),
        ..WinsParameters::default()
    };
    assert_eq!(settings.parameters, parameters);
    let check = ConsistencyCheck {
        time_interval: Some(86_400),
        start_time: TimeOfDay::from_seconds(7_200),
        records_max: None,
        use_partners: Some(true),
    };
    assert_eq!(settings.consistency_check, Some(check));
    assert_eq!(settings.datafiles, [r"c:\one", "%A%"]);
    assert_eq!(settings.partners.persona_non_grata, Some(vec!["1".to_string()]));
    let pull = PullRules { init_time_replication: Some(true), ..PullRules::default() };
    assert_eq!(settings.pull, pull);
    let partner = PullPartner { time_interval: Some(1_800), ..PullPartner::default() };
    assert_eq!(settings.pull_from.into_iter().collect::<Vec<_>>(), [(address(2), partner)]);
    let partner = PushPartner {
        update_count: Some(20),
        only_dynamic_records: Some(true),
        ..PushPartner::default()
    };
    assert_eq!(settings.push_to.into_iter().collect::<Vec<_>>(), [(address(2), partner)]);
    let key = r"System\CurrentControlSet\Services\Wins";
    let errors =
        parsed.diagnostics.iter().map(|diagnostic| diagnostic.to_string().replace(key, "KEY"));
    let expected = [
        "`VerifyInterval` of key `KEY\\Parameters` is the string `soon`; expected a REG_DWORD",
        "`SpTime` of key `KEY\\Partners\\Pull\\10.1.0.2` is the string `25:00:00`; expected a \
         time of day such as 02:00:00",
        "`wins-2` of key `KEY\\Partners\\Pull` is not an IP address; expected a key whose name \
         is an IP address",
    ];
    assert_eq!(Vec::from_iter(errors), expected);
}

#[test]
fn wins_settings_round_trip() {
    let mut registry = Registry::with_hives();
    registry.import(WINS_TEXT).expect("import");
    let mut settings = WinsSettings::read(&registry).settings;
    settings.parameters.verify_interval = Some(2_073_600);
    settings.parameters.backup_path = Some(r"%SystemRoot%\wins\backup".into());
    settings.parameters.backup_on_termination = None;
    settings.pull_from.clear();
    settings.pull_from.insert(address(3), PullPartner::default());
    settings.datafiles = vec!["b".into(), "a".into()];
    settings.write(&mut registry).expect("write");
    let parsed = WinsSettings::read(&registry);
    assert_eq!(parsed.settings, settings);
    // Unknown values are preserved.
    let key = path(wins::PARAMETERS);
    assert_eq!(registry.get(&key, "SomethingElse").and_then(Value::as_dword), Some(7));
    assert!(registry.exists(&path(wins::PARTNERS).join(r"Pull\wins-2").expect("a path")));
    assert!(!registry.exists(&path(wins::PARTNERS).join(r"Pull\10.1.0.2").expect("a path")));
    let backup = registry.get(&key, "BackupDirPath");
    assert_eq!(backup, Some(&Value::expand_sz(r"%SystemRoot%\wins\backup")));
    // Writing the same settings again signals no watches.
    let watches = wins::CHECKPOINT_KEYS
        .map(|key| registry.watch(&path(key), true, WatchFilter::ALL).expect("watch"));
    settings.write(&mut registry).expect("write");
    assert_eq!(registry.take_signals(), []);
    settings.consistency_check = None;
    settings.write(&mut registry).expect("write");
    assert_eq!(registry.take_signals(), [watches[0]]);
    // `UseRplPnrs` is still in `Parameters`, but has no effect without the `ConsistencyCheck` key.
    assert_eq!(WinsSettings::read(&registry).settings, settings);
}

#[test]
fn an_empty_registry_yields_no_settings() {
    let registry = Registry::new();
    let parsed = WinsSettings::read(&registry);
    assert_eq!(parsed.settings, WinsSettings::default());
    assert_eq!(parsed.diagnostics, []);
}

#[test]
fn a_service_has_a_start_type_and_a_program() {
    let mut registry = Registry::with_hives();
    let key = path(SERVICES).join("DHCPServer").expect("a path");
    assert!(path(dhcp::PARAMETERS).is_within(&key));
    let entry = ServiceEntry {
        start: Some(StartType::Manual),
        image_path: Some(r"%SystemRoot%\System32\tcpsvcs.exe".into()),
        depend_on_service: Some(vec!["Tcpip".into(), "Afd".into()]),
        ..ServiceEntry::default()
    };
    entry.write(&mut registry, &key).expect("write");
    assert_eq!(registry.get(&key, "Start").and_then(Value::as_dword), Some(3));
    assert_eq!(registry.get(&key, ServiceEntry::START).cloned(), entry.get(ServiceEntry::START));
    assert!(path(SERVICES).join("").is_err());
    assert!(path(SERVICES).join(r"\x").is_err());
}

#[test]
fn a_time_of_day_is_written_as_it_is_read() {
    for (text, seconds) in [("00:00:00", 0), ("2:5:09", 7_509), ("23:59:59", 86_399)] {
        let time: TimeOfDay = text.parse().expect(text);
        assert_eq!(time.seconds(), seconds);
        assert_eq!(time.to_string().parse(), Ok(time));
    }
    for text in ["", "1:2", "24:00:00", "1:60:00", "1:2:3:4", "+1:2:3", "001:2:3", "a:b:c"] {
        assert!(text.parse::<TimeOfDay>().is_err(), "{text}");
    }
    assert_eq!(TimeOfDay::from_seconds(86_400), None);
}
