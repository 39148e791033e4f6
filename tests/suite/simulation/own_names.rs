//! A simulated WINS server defends its host's names as `winstorm-wins serve` does.

use crate::lab::{ONE_SERVER, plan, run_plan};
use std::sync::mpsc::{Sender, channel};
use winstorm_explore::RunOptions;
use winstorm_sim::net::{Capture, Frame};
use winstorm_wire::name_service::{Opcode, Rcode, peek};

/// The response to a registration of a name that is in use.
const REFUSED: (Opcode, Rcode) = (Opcode::Registration, Rcode::Active);

/// Returns the opcode and response code of a response, or `None` for a request.
fn response_codes(bytes: &[u8]) -> Option<(Opcode, Rcode)> {
    let (_, flags) = peek(bytes)?;
    flags.is_response().then(|| (flags.opcode(), flags.rcode()))
}

#[test]
fn a_simulated_host_refuses_its_own_name_at_once_as_a_served_one_does() {
    struct Answers(Sender<Option<(Opcode, Rcode)>>);
    impl Capture for Answers {
        fn frame(&mut self, frame: &Frame<'_>) {
            self.0.send(response_codes(frame.payload)).expect("the test listens");
        }
    }
    let objections = |name: &str| {
        let claim = format!("claim = {{ on = \"client\", server = \"wins\", name = \"{name}\" }}");
        let plan = plan(&format!("{ONE_SERVER}[[step]]\nat = \"10min\"\n{claim}\n"));
        let (sender, receiver) = channel();
        let options = RunOptions { capture: Some(Box::new(Answers(sender))), ..Default::default() };
        run_plan(&plan, options);
        let answers = receiver.try_iter().flatten();
        answers
            .filter(|output| output.0 == Opcode::Wack || output.1 != Rcode::Ok)
            .collect::<Vec<_>>()
    };
    assert_eq!(objections("wins"), [REFUSED]);
    assert_eq!(
        objections("ghost"),
        [(Opcode::Wack, Rcode::Ok), REFUSED],
        "other owners are challenged first"
    );
}
