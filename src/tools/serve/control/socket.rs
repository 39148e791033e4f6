//! The server's end of the control socket: the socket file, and non-blocking connections.

use super::export::push_line;
use super::request::Outcome;
use super::session::Session;
use super::target::Target;
use mio::net::{UnixListener, UnixStream};
use mio::{Interest, Registry, Token};
use nix::sys::stat::{Mode, fchmod};
use socket2::{Domain, SockAddr, Socket, Type};
use std::collections::VecDeque;
use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind, Read, Write};
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::fs::{FileTypeExt, MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use winstorm_base::{SimDuration, SimTime};

/// The maximum number of connections. A further one replaces the longest-idle connection.
const CONNECTIONS_MAX: usize = 16;
/// The time after which a client that neither completes a request nor reads is disconnected.
const IDLE_TIMEOUT: SimDuration = SimDuration::from_secs(60);
/// The maximum number of bytes per read.
const READ_BYTES: usize = 16 << 10;

/// Returns the path of the control socket of a server that was started without `--control`.
pub fn default_socket_path(store: &Path) -> PathBuf {
    let mut path = store.as_os_str().to_owned();
    path.push(".control");
    path.into()
}

/// The listening socket and its connections. Dropping it removes the socket file.
#[derive(Debug)]
pub(crate) struct ControlPort {
    listener: UnixListener,
    path: PathBuf,
    /// The device and inode numbers of the socket file.
    file_id: (u64, u64),
    registry: Registry,
    /// The token of the listener and of all connections.
    token: Token,
    /// The connections, in the order in which they get their turn.
    connections: VecDeque<Connection>,
    may_accept: bool,
    /// Whether the last call to [`ControlPort::serve`] may have left work undone.
    is_busy: bool,
}

#[derive(Debug)]
struct Connection {
    stream: UnixStream,
    session: Session,
    /// Whether the last read or write would have blocked, and no event has arrived since.
    is_blocked: bool,
}

impl ControlPort {
    /// Creates the socket file with mode 0660. The caller must hold the database lock, so that two
    /// servers on one database cannot race to replace a stale socket.
    ///
    /// # Errors
    ///
    /// Fails if `path` is anything other than a new file or a socket on which no process listens.
    pub(crate) fn open(path: &Path, registry: &Registry, token: Token) -> io::Result<ControlPort> {
        remove_stale_socket(path)?;
        let socket = Socket::new(Domain::UNIX, Type::STREAM, None)?;
        socket.set_nonblocking(true)?;
        // Linux creates the file with the mode of the unbound socket, less the umask. The file is
        // therefore private until its final mode is set.
        fchmod(&socket, Mode::S_IRUSR | Mode::S_IWUSR)?;
        with_address(path, |address| socket.bind(address))?;
        fs::set_permissions(path, Permissions::from_mode(0o660))?;
        socket.listen(4 * CONNECTIONS_MAX as i32)?;
        let mut listener = UnixListener::from(OwnedFd::from(socket));
        registry.register(&mut listener, token, Interest::READABLE)?;
        Ok(ControlPort {
            listener,
            path: path.into(),
            file_id: file_id(path)?,
            registry: registry.try_clone()?,
            token,
            connections: VecDeque::new(),
            may_accept: true,
            is_busy: false,
        })
    }

    /// Notes that the listener or a connection may be ready, or that a backup has ended.
    pub(crate) fn wake(&mut self) {
        self.may_accept = true;
        self.is_busy = true;
        for connection in &mut self.connections {
            connection.is_blocked = false;
        }
    }

    /// Returns `true` if [`ControlPort::serve`] should be called again without waiting.
    pub(crate) fn is_busy(&self) -> bool {
        self.is_busy
    }

    /// Returns `true` if there is neither a connection nor an event to handle.
    pub(crate) fn is_idle(&self) -> bool {
        !self.is_busy && self.connections.is_empty()
    }

    /// Returns `true` if a request is in progress.
    pub(crate) fn has_requests(&self) -> bool {
        self.connections.iter().any(|connection| connection.session.is_working())
    }

    /// Accepts at most one connection, and lets at most one connection take a step.
    pub(crate) fn serve(&mut self, target: &mut impl Target) {
        let now = target.now().time;
        if self.may_accept {
            self.accept(now);
        }
        self.is_busy = self.may_accept;
        for _ in 0..self.connections.len() {
            let Some(mut connection) = self.connections.pop_front() else { break };
            let Ok(has_progressed) = connection.step(target) else { continue };
            let session = &connection.session;
            let is_stalled = !session.is_working() && now.since(session.active_at) >= IDLE_TIMEOUT;
            if is_stalled {
                tracing::warn!("closed a control connection that was idle for {IDLE_TIMEOUT}");
            } else if !session.is_finished() {
                self.connections.push_back(connection);
            }
            if has_progressed {
                self.is_busy = true;
                break;
            }
        }
    }

    fn accept(&mut self, now: SimTime) {
        let Ok((mut stream, _)) = self.listener.accept() else {
            self.may_accept = false;
            return;
        };
        if self.connections.len() >= CONNECTIONS_MAX {
            let sessions = self.connections.iter().map(|connection| &connection.session);
            let idle = sessions.enumerate().filter(|(_, session)| !session.is_working());
            let Some((oldest, _)) = idle.min_by_key(|(_, session)| session.active_at) else {
                let why = format!("the server is busy with {CONNECTIONS_MAX} other requests");
                tracing::warn!("refused a control connection: {why}");
                let mut line = Vec::new();
                push_line(&Outcome::Failed(why), &mut line);
                // The connection is closed whether or not the explanation fits.
                let _ = stream.write(&line);
                return;
            };
            self.connections.remove(oldest);
            tracing::warn!(
                "closed an idle control connection, because {CONNECTIONS_MAX} were open"
            );
        }
        let interest = Interest::READABLE | Interest::WRITABLE;
        if self.registry.register(&mut stream, self.token, interest).is_ok() {
            let session = Session::new(now);
            self.connections.push_back(Connection { stream, session, is_blocked: false });
        }
    }
}

impl Drop for ControlPort {
    fn drop(&mut self) {
        // The path may belong to another server by now. A leftover file is replaced at startup.
        if file_id(&self.path).is_ok_and(|id| id == self.file_id) {
            let _ = fs::remove_file(&self.path);
        }
    }
}

impl Connection {
    /// Writes, reads or works once. Returns whether progress was made, or an error if the
    /// connection has ended.
    fn step(&mut self, target: &mut impl Target) -> io::Result<bool> {
        let Connection { stream, session, is_blocked } = self;
        if session.output.is_empty() && !session.wants_input() {
            return Ok(session.step(target));
        } else if *is_blocked {
            return Ok(false);
        }
        let transferred = if session.wants_input() {
            let mut buffer = [0; READ_BYTES];
            stream.read(&mut buffer).inspect(|&length| session.receive(&buffer[..length]))
        } else {
            stream.write(&session.output).inspect(|&length| {
                session.output.drain(..length);
                session.active_at = target.now().time;
            })
        };
        match transferred {
            Ok(0) => Err(ErrorKind::UnexpectedEof.into()),
            Ok(_) => Ok(true),
            Err(error) if error.kind() == ErrorKind::Interrupted => Ok(true),
            Err(error) if error.kind() == ErrorKind::WouldBlock => {
                *is_blocked = true;
                Ok(false)
            }
            Err(error) => Err(error),
        }
    }
}

/// Calls `operation` with the socket address of `path`.
///
/// An address holds only 107 bytes, so a longer path is reached through a descriptor of its
/// directory.
pub(super) fn with_address(
    path: &Path,
    operation: impl FnOnce(&SockAddr) -> io::Result<()>,
) -> io::Result<()> {
    if let Ok(address) = SockAddr::unix(path) {
        return operation(&address);
    }
    let directory = File::open(winstorm_console::folder_of(path))?;
    let alias = PathBuf::from(format!("/proc/self/fd/{}", directory.as_raw_fd()));
    let address = SockAddr::unix(alias.join(path.file_name().unwrap_or_default()));
    operation(&address.map_err(|_| io::Error::other("the file name is too long for a socket"))?)
}

/// Removes the socket at `path` if no process listens on it.
fn remove_stale_socket(path: &Path) -> io::Result<()> {
    match fs::symlink_metadata(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(error),
        Ok(found) if found.file_type().is_socket() => {}
        Ok(_) => return Err(io::Error::other("the file is not a socket, so it was not replaced")),
    }
    let probe = Socket::new(Domain::UNIX, Type::STREAM, None)?;
    probe.set_nonblocking(true)?;
    match with_address(path, |address| probe.connect(address)) {
        Err(error) if error.kind() == ErrorKind::ConnectionRefused => fs::remove_file(path),
        Err(error) if error.kind() != ErrorKind::WouldBlock => Err(error),
        _ => Err(io::Error::other("another process is listening on the socket")),
    }
}

fn file_id(path: &Path) -> io::Result<(u64, u64)> {
    fs::symlink_metadata(path).map(|found| (found.dev(), found.ino()))
}
