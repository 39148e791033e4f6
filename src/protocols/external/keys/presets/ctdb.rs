//! The preset `ctdb`: a node of Samba's cluster manager. See ctdb.conf(5) and ctdb-tunables(7).

use super::Configuration;

/// Creates what ctdbd expects in its base folder. The event scripts and the notification script
/// are on the disk, so that `files` can supply them.
const START: &str = r#"set -e
mkdir -p persistent state events/legacy "{run}/run" "{run}/var" "{run}/volatile"
[ -e notify.sh ] || echo '#!/bin/sh' >notify.sh
chmod +x notify.sh
ln -sf "{dir}/events" "{dir}/notify.sh" "{run}"
exec "$@"
"#;

/// The settings that override those of the user. Without `node address`, ctdbd would lock a file
/// in the real `/run/ctdb` while it searches for its address.
const FIXED: &str = "\
[cluster]
node address = {address}
[database]
volatile database directory = {run}/volatile
persistent database directory = {dir}/persistent
state database directory = {dir}/state
";

pub(super) fn ctdb(config: &mut Configuration<'_, '_>) {
    config.require_fixed_address();
    if !config.entry.keys.members.is_present() {
        let help = "write program = { preset = \"ctdb\", members = \"node-*\" }";
        return config.refuse_with_help("a CTDB node needs the list of all nodes", help);
    }
    let Some(members) = config.members() else { return };
    let mut nodes = String::new();
    for member in members {
        nodes += &format!("{}\n", config.builder.plan.hosts[member.index()].address);
    }
    // The names of tunables are capitalized, and those in ctdb.conf are not.
    let (tunables, settings): (Vec<_>, Vec<_>) = config
        .own_lines
        .lines()
        .partition(|line| line.trim_start().starts_with(char::is_uppercase));
    config.program.generated.extend([
        ("nodes", nodes),
        ("ctdb.conf", format!("{}\n{}\n{FIXED}", config.own_file, settings.join("\n"))),
        ("ctdb.tunables", tunables.join("\n") + "\n"),
    ]);
    // Only in test mode does CTDB keep its sockets and its process ID file in its base folder.
    for (name, value) in [("CTDB_TEST_MODE", "yes"), ("CTDB_BASE", "{run}")] {
        config.program.environment.push((name.into(), value.into()));
    }
    // ctdbd has no `--version`. It prints its version when it starts.
    config.program.version_option.take_if(|option| option == "--version");
    config.start_with(START);
}
