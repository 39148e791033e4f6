//! Fuzzes the control protocol of `winstorm-wins admin` with sequences of requests.

#![no_main]

/// A request for each command. Later requests use the records that earlier ones create.
const REQUESTS: &str = r#"{"command":"status"}
{"command":"add","name":"HOST#20","addresses":["10.0.0.7"],"type":"unique","dynamic":true}
{"command":"add","name":"MULTI","addresses":["10.0.0.7","10.0.0.8"],"type":"multihomed","scope":"A.B"}
{"command":"add","name":"CORP","addresses":["10.0.0.7"],"type":"domain"}
{"command":"add","name":"STAFF","addresses":["10.0.0.7"],"type":"internet-group"}
{"command":"add","name":"ALL","type":"group"}
{"command":"list","pattern":"F*","address":"10.0.0.9","owner":"10.0.0.5","state":"active","static":true}
{"command":"export"}
{"command":"tombstone","name":"HOST#20"}
{"command":"delete","name":"FILES","local":true}
{"command":"restore-begin","owners":[{"address":"10.0.0.6","version":9}]}
{"command":"restore-records","code_page":850,"records":[RECORD]}
{"command":"restore-end","owners":[{"address":"10.0.0.6","version":9}]}
{"command":"delete-owner","owner":"10.0.0.6"}
{"command":"partners"}
{"command":"pull","partner":"10.0.0.6"}
{"command":"push","propagate":true}
{"command":"scavenge","force":true}
{"command":"check"}
{"command":"backup"}
{"command":"reload"}
"#;
const RECORD: &str = concat!(
    r#"{"name":"OLD<20>","scope":"","kind":"unique","state":"active","static":false,"#,
    r#""node_type":"H","owner":"10.0.0.6","version":9,"expires":2000000000,"#,
    r#""addresses":[{"address":"10.0.0.8","owner":"10.0.0.6","expires":null}]}"#,
);

/// Returns every run of one or three requests, and all requests together.
fn seeds() -> Vec<String> {
    let all = REQUESTS.replace("RECORD", RECORD);
    let lines: Vec<_> = all.split_inclusive('\n').collect();
    [1, 3, lines.len()].into_iter().flat_map(|n| lines.windows(n)).map(<[_]>::concat).collect()
}

libfuzzer_sys::fuzz_target!(
    init: winstorm_fuzz::write_seeds("control", seeds()),
    |requests: &[u8]| winstorm_serve::fuzz_control(requests)
);
