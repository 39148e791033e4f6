//! `winstorm net`: the commands that talk to a real network or read its traffic.

pub(crate) mod audit;
pub(crate) mod pull;
pub(crate) mod query;
pub(crate) mod register;
pub(crate) mod release;
pub(crate) mod request;
pub(crate) mod status;
pub(crate) mod traffic;

use super::exit::Exit;

#[derive(clap::Subcommand, Debug)]
pub(super) enum NetCommand {
    /// Analyze packet captures to find which clients still depend on WINS, and for which names.
    Audit(audit::AuditArguments),
    /// Look up a name on a real WINS server.
    Query(query::QueryArguments),
    /// Register or refresh a name on a real WINS server.
    Register(register::RegisterArguments),
    /// Release a name on a real WINS server.
    Release(release::ReleaseArguments),
    /// Show the NetBIOS name table of a real computer, like nbtstat -A.
    Status(status::StatusArguments),
    /// Read the database of a real WINS server by replication.
    Pull(pull::PullArguments),
}

pub(super) fn main(command: &NetCommand) -> Result<Exit, Exit> {
    match command {
        NetCommand::Audit(arguments) => audit::main(arguments),
        NetCommand::Query(arguments) => query::main(arguments),
        NetCommand::Register(arguments) => register::main(arguments),
        NetCommand::Release(arguments) => release::main(arguments),
        NetCommand::Status(arguments) => status::main(arguments),
        NetCommand::Pull(arguments) => pull::main(arguments),
    }
}
