//! Migrates what other builds have recorded. This is the only module that knows how the earlier
//! formats differ from the current one:
//!
//! | format | differences |
//! | --- | --- |
//! | 3 | The header gives no build ID and has no checksum. An input has no outputs, and its payload has no length. |
//! | 2 | As format 3, but the end of a stream has no reason, and a refused connection is an input of its own. |

use super::reader::{BadEntry, input};
use super::{RecordingHeader, STREAM_CLOSED};
use crate::input::HostInput;
use crate::settings::{Settings, parse_version};
use clap::{Args, FromArgMatches};
use serde::Deserialize;
use serde_json::{Map, Value};
use winstorm_base::{Build, ByteReader};
use winstorm_netbios::wins::{StreamEnd, StreamId, WinsProfile};

/// The oldest format version that is read.
pub(super) const OLDEST_FORMAT: u8 = 2;

/// The kind of input by which format 2 records a refused connection.
const STREAM_REFUSED: u8 = 6;

/// Parses the header of a recording in an earlier format.
pub(super) fn header(format: u8, json: &[u8]) -> serde_json::Result<RecordingHeader> {
    #[derive(Deserialize)]
    struct Header {
        program: String,
        settings: Value,
        store: u64,
        journal: u64,
    }
    let Header { program, settings, store, journal } = serde_json::from_slice(json)?;
    // Format 2 was never released, but its builds have the version of the release that followed.
    let version = if format == 2 { format!("{program} (commit 6aa96548)") } else { program };
    Ok(RecordingHeader {
        program: Build { version, id: None },
        listen: Deserialize::deserialize(&settings["listen"])?,
        code_page: Deserialize::deserialize(&settings["code_page"])?,
        settings,
        store,
        journal,
    })
}

/// Parses the payload of an input in an earlier format.
pub(super) fn payload<'a>(
    format: u8,
    kind: u8,
    r: &mut ByteReader<'a, BadEntry>,
) -> Result<HostInput<'a>, BadEntry> {
    let reason = match (format, kind) {
        (2, STREAM_REFUSED) => StreamEnd::Refused,
        (2, STREAM_CLOSED) => StreamEnd::ByPeer,
        _ => return input(kind, r),
    };
    Ok(HostInput::StreamClosed { stream: StreamId(r.u32()?), reason })
}

/// Gives `profile` the behavior that the builds of the earlier formats derived from `settings`, so
/// that the responses that they did not record come out the same.
pub(crate) fn restore_profile(profile: &mut WinsProfile, settings: &Settings) {
    let (version, pack) = parse_version(&settings.profile).expect("it has given the profile");
    // In a storm, they acknowledged names without storing them.
    profile.burst_handling = WinsProfile::new(version, pack).burst_handling;
    profile.burst_stores_later = false;
}

/// Converts the settings that any build has recorded. Those that it did not have get their defaults,
/// and those that only it had are dropped.
pub(crate) fn migrate_settings(recorded: &Value) -> serde_json::Result<Settings> {
    // `--backup-every` refers to this option of the server.
    let command = clap::Command::new("serve").arg(clap::Arg::new("backup").long("backup"));
    let no_options = Settings::augment_args(command).get_matches_from(["serve"]);
    let defaults = Settings::from_arg_matches(&no_options).expect("every setting has a default");
    let mut fields: Map<String, Value> = serde_json::from_value(serde_json::to_value(defaults)?)?;
    fields.extend(Map::deserialize(recorded)?);
    serde_json::from_value(fields.into())
}
