//! Notices when another program binds the name service port of a listen address.
//!
//! The server cannot prevent that: without `SO_REUSEADDR`, nmbd could not bind the wildcard address
//! beside it. The later socket gets all unicast datagrams, and the kernel tells nobody, so its list
//! of sockets is polled. A listening TCP port cannot be taken in this way.

use super::sockets::{count_sockets, socket_list};
use crate::options::LiveOptions;
use std::net::SocketAddrV4;
use winstorm_base::{SimDuration, SimTime};

/// The time between two checks, each of which reads the list of all UDP sockets of the computer.
const INTERVAL: SimDuration = SimDuration::from_secs(2);

/// The name service ports of all listen addresses.
#[derive(Debug)]
pub(crate) struct PortWatch {
    ports: Vec<Port>,
    next_check: SimTime,
}

#[derive(Debug)]
struct Port {
    at: SocketAddrV4,
    is_taken: bool,
}

impl PortWatch {
    pub(crate) fn new(options: &LiveOptions) -> PortWatch {
        let settings = &options.settings;
        let mut ports = Vec::new();
        for &address in [settings.listen].iter().chain(&options.other_addresses) {
            ports
                .push(Port { at: SocketAddrV4::new(address, settings.name_port), is_taken: false });
        }
        PortWatch { ports, next_check: SimTime::ZERO }
    }

    /// Checks the ports if that is due, and logs each change.
    pub(crate) fn check(&mut self, now: SimTime) {
        if now < self.next_check {
            return;
        }
        self.next_check = now + INTERVAL;
        // Where the system has no such list, the server's sockets are not shared.
        let Some(list) = socket_list() else { return };
        for port in &mut self.ports {
            let was_taken = port.is_taken;
            port.is_taken = count_sockets(&list, port.at) > 1;
            if port.is_taken && !was_taken {
                tracing::error!("{}", port.problem());
            } else if was_taken && !port.is_taken {
                tracing::warn!("the other program has closed UDP port {}", port.at);
            }
        }
    }

    /// Returns a sentence for the server's health about each port that is taken.
    pub(crate) fn problems(&self) -> impl Iterator<Item = String> {
        self.ports.iter().filter(|port| port.is_taken).map(Port::problem)
    }
}

impl Port {
    fn problem(&self) -> String {
        format!(
            "another program has bound UDP port {}, and gets the requests for this server; stop it \
             or, if it is nmbd or samba, restrict it with `interfaces` in smb.conf",
            self.at
        )
    }
}
