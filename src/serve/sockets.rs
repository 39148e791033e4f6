//! The sockets of a server: bound to one address, with room for a storm, and errors that say how to
//! proceed.
//!
//! A name service that listens everywhere, as Samba's nmbd does beside its own addresses, does not keep the
//! port from us: both allow the other (`SO_REUSEADDR`), and the system gives each datagram to the socket with
//! the very address. Two on one address would take each other's datagrams: Linux allows that, we do not.

use mio::net::{TcpListener, TcpStream, UdpSocket};
use socket2::{Domain, Protocol, SockAddr, Socket, TcpKeepalive, Type};
use std::io;
use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::time::Duration;

/// Room for datagrams that wait: a storm of 25,000 registrations (Q154410) at some 600 bytes of
/// bookkeeping each. The kernel may grant less.
const RECEIVE_BUFFER_BYTES: usize = 16 << 20;
/// Answers on their way out.
const SEND_BUFFER_BYTES: usize = 4 << 20;
/// Connections that wait to be accepted.
const BACKLOG: i32 = 64;
/// Silence after which a peer is probed, so that one that vanished is noticed.
const KEEPALIVE: Duration = Duration::from_secs(120);

/// What `connect` says when the connection is under way; the standard library has no stable name for it.
const EINPROGRESS: i32 = if cfg!(target_os = "linux") { 115 } else { 36 };

/// The name service's socket.
///
/// # Errors
/// Why it cannot be had, and how to proceed.
pub(super) fn name_socket(at: SocketAddrV4) -> Result<UdpSocket, String> {
    let hint = " (nmbd or samba? `interfaces` in smb.conf keeps nmbd to other addresses)";
    udp(at, true).map_err(|error| explain("UDP port", at, hint, "--name-port", error))
}

/// A UDP socket; `alone` if no other may have the very same address.
pub(super) fn udp(at: SocketAddrV4, alone: bool) -> io::Result<UdpSocket> {
    let socket = Socket::new(Domain::IPV4, Type::DGRAM, Some(Protocol::UDP))?;
    // Smaller buffers only mean that more of a storm is dropped.
    let _ = socket.set_recv_buffer_size(RECEIVE_BUFFER_BYTES);
    let _ = socket.set_send_buffer_size(SEND_BUFFER_BYTES);
    // Without that list nobody can tell who else is there.
    let shared = sockets_at(at).is_some();
    socket.set_reuse_address(shared || !alone)?;
    socket.bind(&SockAddr::from(at))?;
    if alone && shared && sockets_at(at).is_none_or(|count| count > 1) {
        return Err(ErrorKind::AddrInUse.into());
    }
    socket.set_nonblocking(true)?;
    Ok(UdpSocket::from_std(socket.into()))
}

/// How many UDP sockets are bound to exactly this address and port, by the system's own list, in which the
/// address stands as the machine keeps it in memory. `None` where there is no such list.
fn sockets_at(at: SocketAddrV4) -> Option<usize> {
    let list = std::fs::read_to_string("/proc/net/udp").ok()?;
    let address = u32::from_ne_bytes(at.ip().octets());
    let local = format!("{address:08X}:{:04X}", at.port());
    Some(list.lines().filter(|line| line.split_whitespace().nth(1) == Some(&local)).count())
}

/// The replication service's socket.
///
/// # Errors
/// Why it cannot be had, and how to proceed.
pub(super) fn replication_socket(at: SocketAddrV4) -> Result<TcpListener, String> {
    let hint = " (samba?)";
    tcp(at).map_err(|error| explain("TCP port", at, hint, "--replication-port", error))
}

/// A socket that takes connections.
pub(super) fn tcp(at: SocketAddrV4) -> io::Result<TcpListener> {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, Some(Protocol::TCP))?;
    // Connections of an earlier run that linger do not hold the port.
    socket.set_reuse_address(true)?;
    socket.bind(&SockAddr::from(at))?;
    socket.listen(BACKLOG)?;
    socket.set_nonblocking(true)?;
    Ok(TcpListener::from_std(socket.into()))
}

/// Begins a connection to a partner, from the address it knows us by.
///
/// # Errors
/// The system refuses at once.
pub(super) fn connect(from: Ipv4Addr, to: SocketAddrV4) -> io::Result<TcpStream> {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, Some(Protocol::TCP))?;
    socket.bind(&SockAddr::from(SocketAddrV4::new(from, 0)))?;
    socket.set_nonblocking(true)?;
    prepare(&socket);
    let is_under_way =
        |e: &io::Error| e.raw_os_error() == Some(EINPROGRESS) || e.kind() == ErrorKind::WouldBlock;
    match socket.connect(&SockAddr::from(to)) {
        Err(error) if !is_under_way(&error) => Err(error),
        _ => Ok(TcpStream::from_std(socket.into())),
    }
}

/// Options every replication stream has. A stream without them works as well.
pub(super) fn prepare(socket: &Socket) {
    let _ = socket.set_tcp_nodelay(true);
    let _ = socket.set_tcp_keepalive(&TcpKeepalive::new().with_time(KEEPALIVE));
}

/// `what` is `UDP port` or `TCP port`, `hint` who may have it, `option` what moves it.
fn explain(what: &str, at: SocketAddrV4, hint: &str, option: &str, error: io::Error) -> String {
    let ip = at.ip();
    match error.kind() {
        ErrorKind::AddrInUse => format!(
            "{what} {at} is in use by another program{hint}; stop it, or give another port with {option}"
        ),
        // Ports below 1024 are for the privileged.
        ErrorKind::PermissionDenied => format!(
            "no privilege for {what} {at}. Three ways out:\n  \
             sudo setcap cap_net_bind_service=+ep PROGRAM   (once, for this program)\n  \
             sudo winstorm serve ...\n  \
             {option} PORT, a port above 1023, where nobody but you looks for names"
        ),
        ErrorKind::AddrNotAvailable => {
            format!("{ip} is no address of this machine: --listen takes one that an interface has")
        }
        _ => format!("{what} {at} cannot be opened: {error}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_address_is_served_beside_a_program_that_listens_everywhere_but_not_twice() {
        let everywhere = |port: u16| {
            let socket = Socket::new(Domain::IPV4, Type::DGRAM, Some(Protocol::UDP))?;
            socket.set_reuse_address(true)?;
            socket.bind(&SockAddr::from(SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, port)))?;
            Ok::<_, io::Error>(std::net::UdpSocket::from(socket))
        };
        let heard = |socket: socket2::SockRef<'_>| {
            socket.set_nonblocking(false).expect("a setting");
            socket.set_read_timeout(Some(Duration::from_secs(30))).expect("a setting");
            let mut bytes = [std::mem::MaybeUninit::uninit(); 9];
            socket.recv(&mut bytes).is_ok()
        };
        let other = everywhere(0).expect("a socket");
        let port = other.local_addr().expect("a port").port();
        let one = SocketAddrV4::new(Ipv4Addr::new(127, 9, 137, 1), port);
        let client = std::net::UdpSocket::bind("127.0.0.1:0").expect("a socket");
        // The other program first, then again while we serve.
        let ours = name_socket(one).expect("beside it");
        drop(other);
        let other = everywhere(port).expect("beside us");
        client.send_to(b"ours", one).expect("sent");
        assert!(heard((&ours).into()));
        client.send_to(b"others", (Ipv4Addr::new(127, 9, 137, 2), port)).expect("sent");
        assert!(heard((&other).into()));
        let error = name_socket(one).expect_err("the very same address");
        assert!(error.contains("is in use by another program"), "{error}");
    }

    #[test]
    fn errors_say_how_to_proceed() {
        let at = SocketAddrV4::new(Ipv4Addr::LOCALHOST, 137);
        let error = |kind: ErrorKind| explain("UDP port", at, "", "--name-port", kind.into());
        let denied = error(ErrorKind::PermissionDenied);
        assert!(
            denied.contains("setcap") && denied.contains("sudo") && denied.contains("--name-port")
        );
        assert!(error(ErrorKind::AddrInUse).contains("127.0.0.1:137 is in use"));
        assert!(error(ErrorKind::AddrNotAvailable).contains("no address of this machine"));
    }
}
