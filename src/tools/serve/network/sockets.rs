//! Opens the server's sockets: bound to one address, with buffers sized for a storm, and with
//! errors that explain how to proceed.
//!
//! A name service bound to the wildcard address, as Samba's nmbd is in addition to its own
//! addresses, does not block the port. Both programs set `SO_REUSEADDR`, and the OS delivers each
//! datagram to the socket bound to the exact address. Two sockets on the same address would steal
//! each other's datagrams; Linux allows this. This module refuses to be the second, and
//! [`PortWatch`](super::port_watch::PortWatch) notices a program that comes later.

use mio::net::{TcpListener, TcpStream, UdpSocket};
use socket2::{Domain, Protocol, Socket, TcpKeepalive, Type};
use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::time::Duration;

/// The requested size of the UDP receive buffer, in bytes. The kernel may grant less.
///
/// The size is enough for a storm of 25,000 registrations (Q154410), each with about 600 bytes of
/// overhead.
const RECEIVE_BUFFER_BYTES: usize = 16 << 20;
/// Send buffer size for outgoing responses.
const SEND_BUFFER_BYTES: usize = 4 << 20;
/// Maximum number of connections waiting to be accepted.
const BACKLOG: i32 = 1024;
/// Idle time after which TCP keepalive probes start, to detect a vanished peer.
const KEEPALIVE: Duration = Duration::from_secs(120);

/// The error code with which `connect` reports a connection in progress. The standard library has
/// no stable name for it.
const EINPROGRESS: i32 = if cfg!(target_os = "linux") { 115 } else { 36 };

/// Opens the name service socket.
///
/// # Errors
///
/// Returns a message with the cause and how to proceed if the socket cannot be opened.
pub(crate) fn name_socket(at: SocketAddrV4) -> Result<UdpSocket, String> {
    let hint =
        " (if it is nmbd or samba, `interfaces` in smb.conf can restrict nmbd to other addresses)";
    udp(at, true).map_err(|error| explain("UDP port", at, hint, "--name-port", error))
}

/// Opens a non-blocking UDP socket. If `exclusive` is set, fails when another socket is bound to
/// the same address and port.
pub(crate) fn udp(at: SocketAddrV4, exclusive: bool) -> io::Result<UdpSocket> {
    let socket = Socket::new(Domain::IPV4, Type::DGRAM, Some(Protocol::UDP))?;
    // Ignore failures: smaller buffers only mean that more of a storm is dropped.
    let _ = socket.set_recv_buffer_size(RECEIVE_BUFFER_BYTES);
    let _ = socket.set_send_buffer_size(SEND_BUFFER_BYTES);
    // Without the OS socket table, other users of the address cannot be detected.
    let shared = sockets_at(at).is_some();
    socket.set_reuse_address(shared || !exclusive)?;
    socket.bind(&at.into())?;
    if exclusive && shared && sockets_at(at).is_none_or(|count| count > 1) {
        return Err(ErrorKind::AddrInUse.into());
    }
    socket.set_nonblocking(true)?;
    Ok(UdpSocket::from_std(socket.into()))
}

/// Returns the number of UDP sockets bound to exactly this address and port, or `None` if there is
/// no [`socket_list`].
fn sockets_at(at: SocketAddrV4) -> Option<usize> {
    Some(count_sockets(&socket_list()?, at))
}

/// Returns the kernel's list of UDP sockets, or `None` if it cannot be read.
pub(super) fn socket_list() -> Option<String> {
    std::fs::read_to_string("/proc/net/udp").ok()
}

/// Counts the sockets at `at` in the kernel's `list`, which has addresses in native byte order.
///
/// The kernel may list a socket twice if other programs open sockets while the list is read, so
/// sockets are told apart by their inode numbers.
pub(super) fn count_sockets(list: &str, at: SocketAddrV4) -> usize {
    const INODE_COLUMN: usize = 9;
    let address = u32::from_ne_bytes(at.ip().octets());
    let local = format!("{address:08X}:{:04X}", at.port());
    let rows = list.lines().filter(|line| line.split_whitespace().nth(1) == Some(&local));
    winstorm_base::SortedSet::from_iter(rows.map(|row| row.split_whitespace().nth(INODE_COLUMN)))
        .len()
}

/// Opens the replication listener.
///
/// # Errors
///
/// Returns a message with the cause and how to proceed if the socket cannot be opened.
pub(crate) fn replication_socket(at: SocketAddrV4) -> Result<TcpListener, String> {
    let hint = " (possibly samba)";
    tcp(at).map_err(|error| explain("TCP port", at, hint, "--replication-port", error))
}

/// Opens a non-blocking TCP listener.
pub(crate) fn tcp(at: SocketAddrV4) -> io::Result<TcpListener> {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, Some(Protocol::TCP))?;
    // Keep lingering connections of an earlier run from blocking the port.
    socket.set_reuse_address(true)?;
    socket.bind(&at.into())?;
    socket.listen(BACKLOG)?;
    socket.set_nonblocking(true)?;
    Ok(TcpListener::from_std(socket.into()))
}

/// Starts connecting to a partner from `from`, the address by which the partner knows this server.
///
/// # Errors
///
/// Returns an error if the OS rejects the attempt immediately.
pub(crate) fn connect(from: Ipv4Addr, to: SocketAddrV4) -> io::Result<TcpStream> {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, Some(Protocol::TCP))?;
    socket.bind(&SocketAddrV4::new(from, 0).into())?;
    socket.set_nonblocking(true)?;
    prepare(&socket);
    let is_under_way =
        |e: &io::Error| e.raw_os_error() == Some(EINPROGRESS) || e.kind() == ErrorKind::WouldBlock;
    match socket.connect(&to.into()) {
        Err(error) if !is_under_way(&error) => Err(error),
        _ => Ok(TcpStream::from_std(socket.into())),
    }
}

/// Sets the socket options of a replication stream. Failures are ignored, because the stream works
/// without them.
pub(crate) fn prepare(socket: &Socket) {
    let _ = socket.set_tcp_nodelay(true);
    let _ = socket.set_tcp_keepalive(&TcpKeepalive::new().with_time(KEEPALIVE));
}

/// Describes a failure to bind a port. `what` is `UDP port` or `TCP port`, `hint` names programs
/// that may be using the port, and `option` is the command-line option that changes it.
fn explain(what: &str, at: SocketAddrV4, hint: &str, option: &str, error: io::Error) -> String {
    let ip = at.ip();
    match error.kind() {
        ErrorKind::AddrInUse => format!(
            "{what} {at} is in use by another program{hint}; stop that program, or choose another \
             port with {option}"
        ),
        // Ports below 1024 require privileges.
        ErrorKind::PermissionDenied => format!(
            "permission denied for {what} {at}. Use one of the following:\n  sudo setcap \
             cap_net_bind_service=+ep PROGRAM   (once for this program)\n  sudo winstorm-wins serve \
             ...\n  {option} PORT   (a port above 1023, which standard clients do not use)"
        ),
        ErrorKind::AddrNotAvailable => {
            format!(
                "{ip} is not an address of this computer; set --listen to the address of a \
                 network interface"
            )
        }
        _ => format!("cannot open {what} {at}: {error}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[cfg(target_os = "linux")]
    #[test]
    fn one_address_is_served_beside_a_program_that_listens_everywhere_but_not_twice() {
        let everywhere = |port: u16| {
            let socket = Socket::new(Domain::IPV4, Type::DGRAM, Some(Protocol::UDP))?;
            socket.set_reuse_address(true)?;
            socket.bind(&SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, port).into())?;
            Ok::<_, io::Error>(std::net::UdpSocket::from(socket))
        };
        let received = |socket: socket2::SockRef<'_>| {
            socket.set_nonblocking(false).expect("a setting");
            socket.set_read_timeout(Some(Duration::from_secs(30))).expect("a setting");
            let mut bytes = [std::mem::MaybeUninit::uninit(); 9];
            socket.recv(&mut bytes).is_ok()
        };
        let other = everywhere(0).expect("a socket");
        let port = other.local_addr().expect("a port").port();
        let one = SocketAddrV4::new(Ipv4Addr::new(127, 9, 137, 1), port);
        let client = std::net::UdpSocket::bind("127.0.0.1:0").expect("a socket");
        // The other program binds first, and again while the server is running.
        let ours = name_socket(one).expect("beside it");
        drop(other);
        let other = everywhere(port).expect("beside us");
        client.send_to(b"ours", one).expect("sent");
        assert!(received((&ours).into()));
        client.send_to(b"others", (Ipv4Addr::new(127, 9, 137, 2), port)).expect("sent");
        assert!(received((&other).into()));
        let error = name_socket(one).expect_err("the very same address");
        assert!(error.contains("is in use by another program"), "{error}");
    }

    #[test]
    fn a_socket_that_is_listed_twice_counts_once() {
        let at = SocketAddrV4::new(Ipv4Addr::new(10, 0, 0, 10), 137);
        let row = |inode| format!("7: 0A00000A:0089 00000000:0000 07 0:0 00:0 0 0 0 {inode} 2\n");
        assert_eq!(count_sockets(&(row(41) + &row(41)), at), 1);
        assert_eq!(count_sockets(&(row(41) + &row(42)), at), 2);
    }

    #[test]
    fn errors_say_how_to_proceed() {
        let at = SocketAddrV4::new(Ipv4Addr::LOCALHOST, 137);
        let error = |kind: ErrorKind| explain("UDP port", at, "", "--name-port", kind.into());
        let denied = error(ErrorKind::PermissionDenied);
        assert!(["setcap", "sudo", "--name-port"].iter().all(|word| denied.contains(word)));
        assert!(error(ErrorKind::AddrInUse).contains("127.0.0.1:137 is in use"));
        assert!(error(ErrorKind::AddrNotAvailable).contains("not an address of this computer"));
    }
}
