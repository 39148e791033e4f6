//! Support for the loopback tests: servers that can be started and stopped, clients, and unique
//! addresses.

use crate::support::bytes_from;
use crate::support::files::{arg, temp_dir};
use crate::support::program::{CommandExt, send_signal, wait_for, winstorm_wins};
use serde_json::Value;
use std::cell::Cell;
use std::fs;
use std::io::{BufRead, BufReader};
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4, UdpSocket};
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use winstorm_wire::name_service::compose::{Claim, Responder};
use winstorm_wire::name_service::{NamePacket, NbEntry, NbFlags, NodeType, Opcode, Rcode, compose};
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

/// The name service port. Tests avoid collisions by using unique addresses.
const NAME_PORT: u16 = 21_137;
pub(crate) const REPLICATION_PORT: u16 = 21_042;

/// Maximum number of times that a client sends a request, a second apart.
const TRIES: u32 = 20;

/// Returns a loopback address that is specific to this test process.
pub(crate) fn address(n: u8) -> Ipv4Addr {
    address_in_block(0, n)
}

/// Like [`address`], but from one of two disjoint blocks of addresses: `block` is 0 or 1.
pub(crate) fn address_in_block(block: u8, n: u8) -> Ipv4Addr {
    let run = std::process::id();
    Ipv4Addr::new(127, 20 + 100 * block + (run / 250 % 100) as u8, 1 + (run % 250) as u8, n)
}

/// A temporary directory for one store.
pub(crate) struct Folder {
    folder: tempfile::TempDir,
    store: PathBuf,
}

impl Folder {
    pub(crate) fn new() -> Folder {
        let folder = temp_dir();
        let store = folder.path().join("wins.db");
        Folder { folder, store }
    }
    pub(crate) fn with_store(store: &Path) -> Folder {
        Folder { store: store.to_owned(), ..Folder::new() }
    }
    pub(crate) fn path(&self) -> &Path {
        self.folder.path()
    }
    pub(crate) fn store(&self) -> PathBuf {
        self.store.clone()
    }
    /// Writes an executable shell script with the body `text` and returns its path.
    #[cfg(unix)]
    pub(crate) fn script(&self, text: &str) -> String {
        use std::os::unix::fs::PermissionsExt;
        let path = self.path().join("script.sh");
        fs::write(&path, format!("#!/bin/sh\n{text}\n")).expect("written");
        fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).expect("executable");
        path.display().to_string()
    }
}

/// A running server.
pub(crate) struct Server {
    pub address: Ipv4Addr,
    child: Child,
    log: Arc<Mutex<Vec<String>>>,
}

impl Server {
    pub(crate) fn arguments(address: Ipv4Addr, store: &Path, options: &[&str]) -> Vec<String> {
        let [listen, name_port, replication_port] =
            [address.to_string(), NAME_PORT.to_string(), REPLICATION_PORT.to_string()];
        let mut all = vec!["serve", "--store", arg(store)];
        if !options.contains(&"--listen") {
            all.extend(["--listen", &listen]);
        }
        all.extend(["--name-port", &name_port, "--replication-port", &replication_port]);
        all.iter().chain(options).map(ToString::to_string).collect()
    }

    /// Starts a server and waits until it is serving.
    pub(crate) fn start(address: Ipv4Addr, folder: &Folder, options: &[&str]) -> Server {
        let mut server = Server::spawn(address, folder, options);
        server.wait_for_log("serving as");
        server
    }

    /// Starts a server without waiting for it.
    pub(crate) fn spawn(address: Ipv4Addr, folder: &Folder, options: &[&str]) -> Server {
        let command = winstorm_wins(&Server::arguments(address, &folder.store(), options));
        Server::from_command(address, command)
    }

    /// Runs `command`, which must become a server at `address`, without waiting for it.
    pub(crate) fn from_command(address: Ipv4Addr, mut command: Command) -> Server {
        let mut server = Server { address, child: command.start(), log: Arc::default() };
        server.read_log();
        server
    }

    /// Like [`Server::spawn`], but nothing reads the log until [`Server::read_log`] is called.
    #[cfg(target_os = "linux")]
    pub(crate) fn spawn_unread(address: Ipv4Addr, folder: &Folder, options: &[&str]) -> Server {
        let child = winstorm_wins(&Server::arguments(address, &folder.store(), options)).start();
        Server { address, child, log: Arc::default() }
    }

    /// Starts collecting the server's log.
    pub(crate) fn read_log(&mut self) {
        let (stderr, lines) = (self.child.stderr.take().expect("a pipe"), self.log.clone());
        #[allow(clippy::disallowed_methods)] // the log is read while the server runs
        std::thread::spawn(move || {
            for line in BufReader::new(stderr).lines().map_while(Result::ok) {
                lines.lock().expect("the lock is not poisoned").push(line);
            }
        });
    }

    /// Returns the server's process ID.
    #[cfg(target_os = "linux")]
    pub(crate) fn id(&self) -> u32 {
        self.child.id()
    }

    /// Waits until the server's log contains `words`.
    pub(crate) fn wait_for_log(&mut self, words: &str) {
        wait_for(words, || {
            let ended = self.child.try_wait().expect("a child").is_some();
            assert!(!ended, "the server exited: {:?}", self.log());
            self.log().iter().any(|line| line.contains(words))
        });
    }

    pub(crate) fn names(&self) -> SocketAddrV4 {
        SocketAddrV4::new(self.address, NAME_PORT)
    }

    pub(crate) fn replication(&self) -> SocketAddrV4 {
        SocketAddrV4::new(self.address, REPLICATION_PORT)
    }

    pub(crate) fn log(&self) -> Vec<String> {
        self.log.lock().expect("the lock is not poisoned").clone()
    }

    #[cfg(target_os = "linux")]
    pub(crate) fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Sends the named signal, such as `HUP`.
    pub(crate) fn signal(&self, signal: &str) {
        send_signal(&self.child, signal);
    }

    /// Stops the server with `signal`. Returns its exit code, or `None` if the signal killed it.
    pub(crate) fn stop(mut self, signal: &str) -> Option<i32> {
        send_signal(&self.child, signal);
        let code = self.child.wait().expect("a child").code();
        assert!(!self.log().iter().any(|line| line.contains("panicked")), "{:?}", self.log());
        code
    }

    /// Requests the server's counters and returns them as a JSON object, whatever the log format.
    pub(crate) fn counters(&self) -> Value {
        let shown = |log: &[String]| log.iter().filter(|line| line.contains("uptime_s")).count();
        let before = shown(&self.log());
        self.signal("USR1");
        wait_for("the counters", || shown(&self.log()) > before);
        let line = self.log().into_iter().rfind(|line| line.contains("uptime_s"));
        let line = line.unwrap_or_default();
        serde_json::from_str(&line).unwrap_or_else(|_| {
            let fields = line.split_whitespace().filter_map(|word| word.split_once('='));
            fields
                .map(|(name, value)| {
                    let value = value.parse::<u64>().map_or_else(|_| value.into(), Value::from);
                    (name.to_string(), value)
                })
                .collect::<serde_json::Map<_, _>>()
                .into()
        })
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// A client of one server.
pub(crate) struct Client {
    socket: UdpSocket,
    server: SocketAddrV4,
    id: Cell<u16>,
}

impl Client {
    pub(crate) fn new(address: Ipv4Addr, server: &Server) -> Client {
        Client::bound(SocketAddrV4::new(address, 0), server)
    }

    /// Creates a client that listens on the name service port, so that it can be challenged.
    pub(crate) fn at_name_port(address: Ipv4Addr, server: &Server) -> Client {
        Client::bound(SocketAddrV4::new(address, NAME_PORT), server)
    }

    fn bound(at: SocketAddrV4, server: &Server) -> Client {
        let socket = UdpSocket::bind(at).expect("a loopback address");
        socket.set_read_timeout(Some(Duration::from_secs(1))).expect("a time");
        Client { socket, server: server.names(), id: Cell::new(1) }
    }

    pub(crate) fn address(&self) -> Ipv4Addr {
        match self.socket.local_addr().expect("bound") {
            SocketAddr::V4(at) => *at.ip(),
            SocketAddr::V6(_) => unreachable!("bound to an IPv4 address"),
        }
    }

    pub(crate) fn send(&self, bytes: &[u8]) {
        // Ignore errors: a full send buffer only drops the datagram.
        let _ = self.socket.send_to(bytes, self.server);
    }

    fn new_id(&self) -> u16 {
        self.id.set(self.id.get().wrapping_add(1));
        self.id.get()
    }

    /// Repeats `request` until a response with this `id` arrives, waiting out any WACKs.
    fn ask<T>(&self, id: u16, request: &[u8], read: impl Fn(&NamePacket<'_>) -> T) -> T {
        let mut buffer = [0; 2048];
        for _ in 0..TRIES {
            self.send(request);
            while let Ok((length, from)) = self.socket.recv_from(&mut buffer) {
                assert_eq!(
                    from,
                    SocketAddr::V4(self.server),
                    "the response must come from the queried address"
                );
                let Ok(packet) = NamePacket::decode(&buffer[..length]) else { continue };
                let waits = packet.opcode() == Opcode::Wack;
                if packet.flags.is_response() && packet.id == id && !waits {
                    return read(&packet);
                }
            }
        }
        panic!("{} does not answer", self.server);
    }

    fn claim(
        &self,
        base: &str,
        suffix: u8,
        compose: impl Fn(&Claim<'_>, &mut Vec<u8>),
    ) -> (u16, Vec<u8>) {
        let (name, scope, id) = (name(base, suffix), ScopeId::none(), self.new_id());
        let nb_flags = NbFlags::new(false, NodeType::H);
        let (name, scope, address) = (&name, &scope, self.address());
        let claim = Claim { id, name, scope, nb_flags, address, ttl: 300_000, broadcast: false };
        (id, bytes_from(|out| compose(&claim, out)))
    }

    pub(crate) fn register(&self, base: &str, suffix: u8) -> Rcode {
        let (id, request) = self.claim(base, suffix, compose::registration);
        self.ask(id, &request, |packet| packet.flags.rcode())
    }

    /// Registers `count` names, `PREFIX-0` and up, and asserts that each is granted.
    pub(crate) fn register_many(&self, prefix: &str, count: usize) {
        for n in 0..count {
            assert_eq!(self.register(&format!("{prefix}-{n}"), 0x20), Rcode::Ok);
        }
    }

    /// Returns how many of the first `count` names, `PREFIX-0` and up, resolve.
    pub(crate) fn count_known(&self, prefix: &str, count: usize) -> usize {
        (0..count).filter(|n| self.query(&format!("{prefix}-{n}"), 0x20).is_some()).count()
    }

    /// Sends a registration and returns the first datagram received, even if it is a WACK.
    pub(crate) fn first_answer(&self, base: &str, suffix: u8) -> Vec<u8> {
        self.send(&self.claim(base, suffix, compose::registration).1);
        let mut buffer = [0; 2048];
        let length = (0..TRIES).find_map(|_| self.socket.recv(&mut buffer).ok());
        buffer[..length.expect("an answer")].to_vec()
    }

    pub(crate) fn refresh(&self, base: &str, suffix: u8) -> Rcode {
        let (id, request) = self.claim(base, suffix, compose::refresh);
        self.ask(id, &request, |packet| packet.flags.rcode())
    }

    pub(crate) fn release(&self, base: &str, suffix: u8) -> Rcode {
        let (id, request) = self.claim(base, suffix, compose::release);
        self.ask(id, &request, |packet| packet.flags.rcode())
    }

    /// Registers a name that `holder` has registered. The holder answers the challenge positively
    /// if `holds` is set, and negatively otherwise.
    pub(crate) fn register_against(
        &self,
        base: &str,
        suffix: u8,
        holder: &Client,
        holds: bool,
    ) -> Rcode {
        let (id, request) = self.claim(base, suffix, compose::registration);
        self.send(&request);
        let mut buffer = [0; 2048];
        let challenge = (0..TRIES).find_map(|_| {
            let (length, _) = holder.socket.recv_from(&mut buffer).ok()?;
            let packet = NamePacket::decode(&buffer[..length]).ok()?;
            let is_challenge = !packet.flags.is_response() && packet.opcode() == Opcode::Query;
            is_challenge.then_some((packet.id, packet.flags))
        });
        let (challenge, flags) = challenge.expect("a challenge");
        let (name, scope, mut answer) = (name(base, suffix), ScopeId::none(), Vec::new());
        let entry = NbEntry { flags: NbFlags::new(false, NodeType::H), address: holder.address() };
        let (who, code, out) = (Responder::EndNode, Rcode::NameError, &mut answer);
        if holds {
            compose::positive_query_response(challenge, who, &name, &scope, 0, &[entry], out);
        } else {
            compose::negative_query_response(challenge, who, code, &name, &scope, flags, out);
        }
        holder.send(&answer);
        loop {
            let (length, _) = self.socket.recv_from(&mut buffer).expect("an answer");
            let packet = NamePacket::decode(&buffer[..length]).expect("a packet");
            if packet.id == id && packet.opcode() != Opcode::Wack {
                return packet.flags.rcode();
            }
        }
    }

    /// Returns the addresses that a name resolves to.
    pub(crate) fn query(&self, base: &str, suffix: u8) -> Option<Vec<Ipv4Addr>> {
        let (name, scope, id) = (name(base, suffix), ScopeId::none(), self.new_id());
        let mut request = Vec::new();
        compose::query(id, &name, &scope, false, &mut request);
        self.ask(id, &request, |packet| {
            let answer = packet.answer.as_ref().filter(|_| packet.flags.rcode() == Rcode::Ok)?;
            Some(answer.entries().map(|entry| entry.address).collect())
        })
    }

    /// Returns the names of the server's host, formatted as `NAME<XX>`.
    pub(crate) fn node_status(&self) -> Vec<String> {
        let (id, mut request) = (self.new_id(), Vec::new());
        let (any, scope) = (NetbiosName::ANY, ScopeId::none());
        compose::node_status_request(id, &any, &scope, false, &mut request);
        self.ask(id, &request, |packet| {
            let status = packet.answer.as_ref().and_then(|answer| answer.node_status());
            status.expect("a node status").names().map(|entry| entry.name.to_string()).collect()
        })
    }
}

fn name(base: &str, suffix: u8) -> NetbiosName {
    NetbiosName::new(base, Suffix(suffix)).expect("a name")
}
