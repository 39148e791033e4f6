//! The behavior of real drivers with their default settings.
//!
//! `docs/protocols/connections.md` describes the measurements and names the documents.

use super::behavior::{AddressOrder, Behavior, KeepaliveTimes, Retries};
use winstorm_base::{SimDuration, enum_names};
use winstorm_wire::name_calls::CallerKind;

/// A driver or library for which there is a [`Preset`].
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
#[expect(missing_docs, reason = "`Preset::title` describes each")]
pub enum Driver {
    FreeTds,
    Pymssql,
    PythonTds,
    Odbc,
    SqlClient,
    Tedious,
    Sqlcmd,
    Jdbc,
    Jtds,
    Smbclient,
    Smbprotocol,
    Pysmb,
    Jcifs,
    Impacket,
    WindowsSql,
    WindowsOdbc,
    WindowsSqlClient,
    WindowsSmb,
}

enum_names! { Driver {
    "freetds" => FreeTds,
    "pymssql" => Pymssql,
    "python-tds" => PythonTds,
    "odbc" => Odbc,
    "sqlclient" => SqlClient,
    "tedious" => Tedious,
    "sqlcmd" => Sqlcmd,
    "jdbc" => Jdbc,
    "jtds" => Jtds,
    "smbclient" => Smbclient,
    "smbprotocol" => Smbprotocol,
    "pysmb" => Pysmb,
    "jcifs" => Jcifs,
    "impacket" => Impacket,
    "windows-sql" => WindowsSql,
    "windows-odbc" => WindowsOdbc,
    "windows-sqlclient" => WindowsSqlClient,
    "windows-smb" => WindowsSmb,
} }

/// What is known about a driver.
#[derive(Copy, Clone, Debug)]
pub struct Preset {
    /// The name under which users know the driver.
    pub title: &'static str,
    /// Where the parameters come from.
    pub evidence: Evidence,
    /// The behavior with default settings.
    pub behavior: Behavior,
    /// The behavior with the option `MultiSubnetFailover`, or `None` if the driver has no such option,
    /// ignores it, or always behaves as if it were set.
    pub multi_subnet_failover: Option<Behavior>,
}

/// The origin of a preset.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Evidence {
    /// This version was measured on Linux.
    Measured(&'static str),
    /// This version was measured on Linux while it connected. How it notices a dead connection is inferred.
    ConnectingMeasured(&'static str),
    /// The parameters come from Microsoft's documents, and some from a language model's memory, unchecked.
    Documents,
}

const fn seconds(count: u64) -> Option<SimDuration> {
    Some(SimDuration::from_secs(count))
}

const fn keepalive(idle_s: u64, interval_s: u64) -> Option<KeepaliveTimes> {
    let idle = SimDuration::from_secs(idle_s);
    Some(KeepaliveTimes { idle, interval: SimDuration::from_secs(interval_s) })
}

/// A program that leaves everything to the socket library.
const PLAIN: Behavior = Behavior {
    resolves_as: CallerKind::Sockets,
    cache_life: SimDuration::ZERO,
    order: AddressOrder::First,
    address_timeout: None,
    connect_timeout: None,
    retries: Retries::None,
    resolves_again: false,
    pool_blocks: false,
    request_timeout: None,
    keepalive: None,
};

/// A driver with SQL Server's usual login timeout.
const SQL: Behavior = Behavior { connect_timeout: seconds(15), ..PLAIN };

/// A program in Java, whose runtime has a cache of its own.
const JAVA: Behavior = Behavior { cache_life: SimDuration::from_secs(30), ..PLAIN };

/// An SMB library in Python, which gives each address a minute to accept a connection.
const PYTHON_SMB: Behavior = Behavior { address_timeout: seconds(60), ..PLAIN };

const FREETDS: Behavior = Behavior {
    order: AddressOrder::Parallel,
    retries: Retries::TwicePerAddress,
    keepalive: keepalive(40, 2),
    ..PLAIN
};

const ODBC: Behavior = Behavior {
    order: AddressOrder::FirstThenParallel,
    retries: Retries::UntilTimeout,
    resolves_again: true,
    keepalive: keepalive(30, 1),
    ..SQL
};

const SQLCLIENT: Behavior = Behavior {
    order: AddressOrder::Last,
    pool_blocks: true,
    // The command timeout of 30 s, and the wait for the cancellation to be confirmed.
    request_timeout: seconds(36),
    ..ODBC
};

const JDBC: Behavior = Behavior {
    cache_life: JAVA.cache_life,
    // The first attempt of 0.5 s, and the pause after it.
    address_timeout: Some(SimDuration::from_millis(600)),
    connect_timeout: seconds(30),
    ..ODBC
};

const TEDIOUS: Behavior = Behavior {
    order: AddressOrder::InTurn,
    // The request timeout of 15 s, and 5 s for the cancellation.
    request_timeout: seconds(20),
    keepalive: keepalive(30, 1),
    ..SQL
};

/// The interval between keepalive probes that Linux uses unless a program sets another.
const LINUX_PROBE_INTERVAL_S: u64 = 75;

impl Driver {
    /// Returns the parameters of the driver.
    pub fn preset(self) -> Preset {
        use AddressOrder::{FirstThenParallel, InTurn, Parallel};
        use Evidence::{ConnectingMeasured, Documents, Measured};
        let preset = |title, evidence, behavior| Preset {
            title,
            evidence,
            behavior,
            multi_subnet_failover: None,
        };
        match self {
            Driver::FreeTds => preset("FreeTDS", ConnectingMeasured("1.3.17"), FREETDS),
            Driver::Pymssql => {
                let behavior = Behavior {
                    order: AddressOrder::ParallelShrinking,
                    address_timeout: seconds(60),
                    retries: Retries::OncePerAddress,
                    ..FREETDS
                };
                preset("pymssql", Measured("2.4.8"), behavior)
            }
            Driver::PythonTds => {
                let behavior = Behavior {
                    order: InTurn,
                    retries: Retries::DoublingRounds,
                    resolves_again: true,
                    keepalive: keepalive(7200, LINUX_PROBE_INTERVAL_S),
                    ..SQL
                };
                preset("python-tds", Measured("1.17.1"), behavior)
            }
            Driver::Odbc => {
                preset("ODBC Driver 18", Measured("18.6, through mssql-python 1.19.0"), ODBC)
                    .with_parallel_rounds()
            }
            Driver::SqlClient => {
                preset("SqlClient", Measured("4.9.1"), SQLCLIENT).with_parallel_rounds()
            }
            Driver::Tedious => Preset {
                multi_subnet_failover: Some(Behavior { order: Parallel, ..TEDIOUS }),
                ..preset("tedious", Measured("19.2.2"), TEDIOUS)
            },
            Driver::Sqlcmd => {
                let keepalive = keepalive(30, LINUX_PROBE_INTERVAL_S);
                preset("sqlcmd", Measured("1.10.0"), Behavior { order: Parallel, keepalive, ..SQL })
            }
            Driver::Jdbc => {
                preset("Microsoft JDBC Driver", Measured("12.6.1"), JDBC).with_parallel_rounds()
            }
            Driver::Jtds => preset("jTDS", Measured("1.3.1"), JAVA),
            Driver::Smbclient => {
                let behavior = Behavior {
                    resolves_as: CallerKind::Smb,
                    order: Parallel,
                    address_timeout: seconds(5),
                    request_timeout: seconds(20),
                    ..PLAIN
                };
                preset("smbclient", Measured("4.17.12"), behavior)
            }
            Driver::Smbprotocol => {
                // Its timeout covers only connecting, so a request waits until TCP gives up.
                preset("smbprotocol", Measured("1.17.0"), Behavior { order: InTurn, ..PYTHON_SMB })
            }
            Driver::Pysmb => {
                let behavior =
                    Behavior { order: InTurn, request_timeout: seconds(30), ..PYTHON_SMB };
                preset("pysmb", Measured("1.2.15"), behavior)
            }
            Driver::Jcifs => {
                let behavior = Behavior {
                    address_timeout: seconds(30),
                    retries: Retries::OncePerAddress,
                    request_timeout: seconds(30),
                    ..JAVA
                };
                preset("jCIFS", Measured("1.3.19"), behavior)
            }
            Driver::Impacket => {
                let behavior = Behavior { request_timeout: seconds(60), ..PYTHON_SMB };
                preset("impacket", Measured("0.13.1"), behavior)
            }
            Driver::WindowsSql => {
                let behavior = Behavior { order: InTurn, ..ODBC };
                preset("an older SQL Server driver", Documents, behavior)
            }
            Driver::WindowsOdbc => {
                let behavior = Behavior { address_timeout: seconds(5), ..ODBC };
                preset("ODBC Driver for Windows", Documents, behavior).with_parallel_rounds()
            }
            Driver::WindowsSqlClient => {
                let address_timeout = Some(SimDuration::from_millis(500));
                let behavior = Behavior { order: FirstThenParallel, address_timeout, ..SQLCLIENT };
                preset("SqlClient of .NET Framework", Documents, behavior).with_parallel_rounds()
            }
            Driver::WindowsSmb => {
                let behavior = Behavior {
                    resolves_as: CallerKind::Smb,
                    order: Parallel,
                    request_timeout: seconds(60),
                    ..PLAIN
                };
                preset("Windows file sharing", Documents, behavior)
            }
        }
    }
}

impl Preset {
    /// Adds `MultiSubnetFailover` as Microsoft's own drivers implement it.
    fn with_parallel_rounds(self) -> Preset {
        let order = AddressOrder::Parallel;
        let behavior = Behavior { order, retries: Retries::GrowingRounds, ..self.behavior };
        Preset { multi_subnet_failover: Some(behavior), ..self }
    }
}
