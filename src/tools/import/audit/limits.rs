//! Notes on the limitations of the captures. An audit that finds nothing must state how much it
//! could see.

use super::clients::WinsAudit;
use crate::traffic::{SeenQuestion, is_host_name};
use winstorm_base::SimDuration;
use winstorm_base::figures::duration;

/// The default name renewal interval of WINS servers since Windows NT 4.0.
const RENEWAL_INTERVAL: SimDuration = SimDuration::from_days(6);
/// The capture filter for untagged frames.
const PORTS: &str = "udp port 137 or 138 or 53 or 67 or 5353 or 5355 or tcp port 42";

impl WinsAudit<'_> {
    /// Returns what the captures could not show, and how to capture it.
    pub(super) fn notes(&self) -> Vec<String> {
        let seen = self.seen;
        let mut notes = seen.notes.clone();
        for remark in &seen.remarks {
            notes.push(format!("{}: {}", remark.subjects, remark.text));
        }
        if !self.has_evidence() {
            let filter = format!("({PORTS}) or (vlan and ({PORTS}))");
            notes.push(format!("capture traffic on the WINS servers with the filter `{filter}`"));
            return notes;
        }
        let granted = seen.servers.values().filter_map(|server| server.renewal_interval).max();
        // A client refreshes its names after half the renewal interval.
        let enough = granted.unwrap_or(RENEWAL_INTERVAL) / 2;
        if seen.span < enough {
            let [span, enough] = [seen.span, enough].map(|time| duration(time.as_secs_f64()));
            notes.push(format!(
                "the capture covers only {span}; it takes half a renewal interval ({enough}) to \
                 see every client, and some programs run only at month end"
            ));
        }
        let users = seen.hosts.values().filter(|host| !host.wins_servers.is_empty()).count();
        if users <= 1 {
            let note = "only a capture taken on the WINS servers shows all of their clients";
            notes.push(note.into());
        }
        if users > 0 && seen.files.iter().all(|file| file.dns_packets == 0) {
            let note = "no DNS traffic was captured, so DNS may also have names that only WINS was seen \
                 to resolve; add a capture of port 53";
            notes.push(note.into());
        } else if self.has_need_without_dns_query() {
            let note = "\"DNS not queried\" is weak evidence: DNS may have responded before the capture \
                 began";
            notes.push(note.into());
        }
        if seen.questions.values().any(|question| is_unanswered_broadcast(question)) {
            let note =
                "responses to broadcasts are unicast, so a switch may hide them from the capture";
            notes.push(note.into());
        }
        if !self.persons.is_empty() {
            notes.push("user names (suffix 03) are hidden; use --persons to show them".into());
        }
        notes
    }

    /// Returns `true` if a client needs a host name for which no DNS query was seen.
    fn has_need_without_dns_query(&self) -> bool {
        let skipped_dns = |question: &SeenQuestion| question.dns.asked == 0 && !question.is_for_dns;
        let mut needs = self.clients.iter().flat_map(|client| client.needs());
        needs.any(|need| is_host_name(&need.name) && skipped_dns(need.seen))
    }
}

fn is_unanswered_broadcast(question: &SeenQuestion) -> bool {
    question.broadcast.asked > 0 && question.noise.is_none() && !question.is_found()
}
