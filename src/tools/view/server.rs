//! Serves the page and its requests over HTTP on the loopback interface.
//!
//! Every path begins with a random secret, which keeps out other local users. The `Host` header is
//! checked against DNS rebinding, and the `Origin` header against requests from other sites. Work for
//! a request stops when its connection closes, which is how the page cancels it.

#![expect(clippy::disallowed_types, reason = "this is the edge of the program")]

use crate::client::Client;
use crate::session::Session;
use http_body_util::{BodyExt, Either, Full, Limited};
use hyper::body::{Body, Bytes, Frame, Incoming};
use hyper::{Method, Request, Response, StatusCode, header};
use hyper_util::rt::{TokioIo, TokioTimer};
use std::convert::Infallible;
use std::io;
use std::net::{Ipv4Addr, TcpListener};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};
use tokio::sync::mpsc;

/// The name, media type and contents of each file of the page.
const FILES: [(&str, &str, &str); 3] = [
    ("", "text/html", include_str!("index.html")),
    ("view.css", "text/css", include_str!("generated/view.css")),
    ("view.js", "text/javascript", include_str!("generated/view.js")),
];

/// Lets the page load and contact nothing but this server. The editor inserts its own styles.
const POLICY: &str = "default-src 'none'; script-src 'self'; connect-src 'self'; img-src data:; \
                      style-src 'self' 'unsafe-inline'; frame-ancestors 'none'; base-uri 'none'; \
                      form-action 'none'";

/// The maximum size of a request, which can hold two scenarios of the maximum size.
const REQUEST_BYTES_MAX: usize = 48 << 20;
/// The maximum number of requests that are worked on at once. Further requests wait.
const WORKERS_MAX: usize = 32;
/// The number of unsent messages at which the work for a request waits for the page.
const MESSAGES_MAX: usize = 256;
/// The stack size of a worker, which is that of a main thread on Linux.
const STACK_BYTES: usize = 8 << 20;
/// The pause after a connection could not be accepted.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(100);

type Reply = Response<Either<Full<Bytes>, Messages>>;

/// An HTTP server that listens on 127.0.0.1.
pub struct Server {
    listener: TcpListener,
    site: Site,
}

struct Site {
    port: u16,
    secret: String,
    session: Session,
}

impl Server {
    /// Starts listening on `port`, or on any free port if `port` is 0.
    ///
    /// # Errors
    ///
    /// Fails if the port cannot be bound, or if the system provides no random numbers.
    pub fn bind(port: u16, session: Session) -> io::Result<Server> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port))?;
        let mut random = [0; 16];
        getrandom::fill(&mut random).map_err(|error| io::Error::other(error.to_string()))?;
        let secret = format!("{:032x}", u128::from_le_bytes(random));
        let port = listener.local_addr()?.port();
        Ok(Server { listener, site: Site { port, secret, session } })
    }

    /// Returns the address of the page, including its secret.
    pub fn url(&self) -> String {
        format!("http://127.0.0.1:{}/{}/", self.site.port, self.site.secret)
    }

    /// Serves requests until the process ends.
    ///
    /// # Errors
    ///
    /// Fails if the event loop cannot be started.
    pub fn run(self) -> io::Result<Infallible> {
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        runtime.enable_all().max_blocking_threads(WORKERS_MAX).thread_stack_size(STACK_BYTES);
        self.listener.set_nonblocking(true)?;
        runtime.build()?.block_on(async {
            let listener = tokio::net::TcpListener::from_std(self.listener)?;
            let site = Arc::new(self.site);
            loop {
                let Ok((stream, _)) = listener.accept().await else {
                    // The process has run out of descriptors, or the peer has already left.
                    tokio::time::sleep(ACCEPT_RETRY_DELAY).await;
                    continue;
                };
                // Without this option, an answer that follows its header is delayed by 40 ms.
                let _ = stream.set_nodelay(true);
                let site = site.clone();
                let service =
                    hyper::service::service_fn(move |request| site.clone().respond(request));
                let mut http = hyper::server::conn::http1::Builder::new();
                tokio::spawn(
                    http.timer(TokioTimer::new()).serve_connection(TokioIo::new(stream), service),
                );
            }
        })
    }
}

impl Site {
    async fn respond(self: Arc<Site>, request: Request<Incoming>) -> hyper::http::Result<Reply> {
        let fixed =
            |status, kind, text: &'static str| reply(status, kind, Either::Left(text.into()));
        let Some(name) = self.authorize(&request) else {
            return fixed(
                StatusCode::FORBIDDEN,
                "text/plain",
                "Open the address that `winstorm view` printed.\n",
            );
        };
        if request.method() != Method::POST || name != "api" {
            let is_get = request.method() == Method::GET;
            return match FILES.iter().find(|(file, ..)| *file == name) {
                Some((_, kind, text)) if is_get => fixed(StatusCode::OK, kind, text),
                _ => fixed(StatusCode::NOT_FOUND, "text/plain", "There is no such file.\n"),
            };
        }
        let Ok(body) = Limited::new(request.into_body(), REQUEST_BYTES_MAX).collect().await else {
            return fixed(
                StatusCode::PAYLOAD_TOO_LARGE,
                "text/plain",
                "The request is too large.\n",
            );
        };
        let (sender, receiver) = mpsc::channel(MESSAGES_MAX);
        let client = Connection { sender, since: Instant::now() };
        tokio::task::spawn_blocking(move || self.session.handle(&body.to_bytes(), &client));
        reply(StatusCode::OK, "application/x-ndjson", Either::Right(Messages(receiver)))
    }

    /// Returns the part of the path after the secret, or `None` if the request must be refused.
    fn authorize<'a>(&self, request: &'a Request<Incoming>) -> Option<&'a str> {
        let host = request.headers().get(header::HOST)?.to_str().ok()?;
        let (name, port) = host.split_once(':').unwrap_or((host, "80"));
        let is_local = matches!(name, "127.0.0.1" | "localhost") && port == self.port.to_string();
        // Browsers send `Origin` with every POST.
        let is_same_origin = match request.headers().get(header::ORIGIN) {
            Some(origin) => *origin == format!("http://{host}"),
            None => request.method() == Method::GET,
        };
        let (secret, rest) = request.uri().path().strip_prefix('/')?.split_once('/')?;
        // Compare all bytes, so that the time taken does not reveal a correct prefix.
        let difference =
            secret.bytes().zip(self.secret.bytes()).fold(0, |sum, (a, b)| sum | (a ^ b));
        let knows_secret = secret.len() == self.secret.len() && difference == 0;
        (is_local && is_same_origin && knows_secret).then_some(rest)
    }
}

fn reply(
    status: StatusCode,
    kind: &str,
    body: Either<Full<Bytes>, Messages>,
) -> hyper::http::Result<Reply> {
    Response::builder()
        .status(status)
        .header(header::CONTENT_TYPE, format!("{kind}; charset=utf-8"))
        .header(header::CONTENT_SECURITY_POLICY, POLICY)
        .header(header::CACHE_CONTROL, "no-store")
        .header(header::REFERRER_POLICY, "same-origin")
        .header(header::X_CONTENT_TYPE_OPTIONS, "nosniff")
        .body(body)
}

/// A response body with one line of JSON for each message. It is dropped when the connection closes.
struct Messages(mpsc::Receiver<Bytes>);

impl Body for Messages {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        self.0.poll_recv(context).map(|line| line.map(Frame::data).map(Ok))
    }
}

/// The sending end of [`Messages`].
struct Connection {
    sender: mpsc::Sender<Bytes>,
    since: Instant,
}

impl Client for Connection {
    fn send(&self, message: String) {
        // Sending fails only if the page is gone, which the work notices by itself.
        let _ = self.sender.blocking_send((message + "\n").into());
    }

    fn is_gone(&self) -> bool {
        self.sender.is_closed()
    }

    fn elapsed(&self) -> Duration {
        self.since.elapsed()
    }
}
