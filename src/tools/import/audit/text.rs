//! The audit as text for people: the conclusion, the to-do list, and then the evidence.

use super::clients::{AuditedClient, Dependence, EvaluatedQuestion, WinsAudit};
use super::verdict::NameVerdict;
use std::net::Ipv4Addr;
use winstorm_base::SortedMap;
use winstorm_base::figures::{abbreviate_list, duration, grouped, pluralize};
use winstorm_base::text::hanging;

/// The maximum length of a list in the text report, unless `--verbose` is given. The limit applies to
/// the tasks of each kind, the clients in each category, and the names of each client.
const SHOWN_MAX: usize = 20;
/// The minimum width, in columns, to which the text after a line's label is wrapped. This matters
/// if the label is long or the terminal is narrow.
const COLUMNS_MIN: usize = 30;

struct AuditText<'a> {
    audit: &'a WinsAudit<'a>,
    shown_max: usize,
    width: usize,
    out: &'a mut dyn FnMut(&str),
}

impl WinsAudit<'_> {
    /// Writes the audit to `out` line by line, wrapped at `width` columns. Long lists are truncated
    /// unless `all` is set.
    pub fn text(&self, all: bool, width: usize, out: &mut dyn FnMut(&str)) {
        let shown_max = if all { usize::MAX } else { SHOWN_MAX };
        let mut text = AuditText { audit: self, shown_max, width, out };
        text.answer();
        text.tasks();
        text.servers();
        for dependence in Dependence::ALL {
            text.clients(dependence);
        }
        text.noise();
    }
}

impl AuditText<'_> {
    fn line(&mut self, head: &str, text: &str) {
        let indent = head.chars().count();
        let text = hanging(text, indent, self.width.max(indent + COLUMNS_MIN));
        (self.out)(&format!("{head}{}\n", text.trim_end()));
    }

    fn heading(&mut self, text: &str) {
        (self.out)(&format!("\n{text}\n"));
    }

    fn more(&mut self, indent: &str, left_out: usize) {
        if left_out > 0 {
            self.line(indent, &format!("and {} more (use --verbose)", grouped(left_out as u64)));
        }
    }

    fn answer(&mut self) {
        let audit = self.audit;
        let seen = self.audit.seen;
        let [depend, unclear, configured, _] =
            Dependence::ALL.map(|dependence| audit.clients_with(dependence).count() as u64);
        let all = pluralize(audit.clients.len() as u64, "client");
        let mut answer = match depend {
            _ if !audit.has_evidence() => {
                "The capture has too little data to show which clients depend on WINS".into()
            }
            0 if unclear > 0 || !seen.notes.is_empty() => {
                format!("The capture does not show whether any of {all} depends on WINS")
            }
            0 => format!("No dependence on WINS seen in {all}"),
            1 => format!("1 of {all} depends on WINS"),
            _ => format!("{} of {all} depend on WINS", grouped(depend)),
        };
        for (count, what) in
            [(unclear, "unclear"), (configured, "configured for WINS with no dependence seen")]
        {
            if count > 0 && audit.has_evidence() {
                answer += &format!("; {} {what}", grouped(count));
            }
        }
        match seen.unread_packets {
            _ if seen.notes.is_empty() => {}
            0 => answer += "; part of the traffic was not read",
            count => answer += &format!("; {} not read", pluralize(count, "packet")),
        }
        self.line("", &format!("{answer}."));
        let names = abbreviate_list(seen.files.iter().map(|file| &file.name));
        let packets = pluralize(seen.files.iter().map(|file| file.packets).sum(), "packet");
        let of_names = grouped(seen.files.iter().map(|file| file.name_packets).sum());
        let span = duration(seen.span.as_secs_f64());
        let mut read = format!("{names}: {packets} in {span}, {of_names} on port 137");
        let twice: u64 = seen.files.iter().map(|file| file.duplicates).sum();
        if twice > 0 {
            read += &format!("; {} captured twice", grouped(twice));
        }
        self.line("  read  ", &read);
        for note in &audit.notes() {
            self.line("  note  ", note);
        }
    }

    fn tasks(&mut self) {
        let audit = self.audit;
        let mut of_kind = SortedMap::new();
        let mut left_out = 0;
        for (number, task) in (1..).zip(audit.tasks()) {
            if number == 1 {
                self.heading("Recommended actions, in order");
            }
            let count = of_kind.entry(task.kind).and_modify(|count| *count += 1).or_insert(1);
            if *count > self.shown_max {
                left_out += 1;
                continue;
            }
            self.more("      ", std::mem::take(&mut left_out));
            self.line(&format!("{number:4}. "), &task.text);
            let clients = task.clients.iter().map(|client| audit.display_host(*client));
            self.line("      for ", &abbreviate_list(clients));
        }
        self.more("      ", left_out);
    }

    fn servers(&mut self) {
        let audit = self.audit;
        let seen = self.audit.seen;
        if !seen.servers.is_empty() {
            self.heading("WINS servers");
        }
        for (&address, server) in seen.servers.iter().take(self.shown_max) {
            let mut text = counted(&[
                (audit.clients_of(address), "client"),
                (server.requests, "request"),
                (server.answers, "response"),
            ]);
            for ((_, source), partner) in seen.partners.iter().filter(|(ends, _)| ends.0 == address)
            {
                text +=
                    &format!("; pulls from {source} ({})", pluralize(partner.records, "record"));
            }
            self.line(&format!("  {}: ", audit.display_host(address)), &text);
        }
        self.more("  ", seen.servers.len().saturating_sub(self.shown_max));
    }

    fn clients(&mut self, dependence: Dependence) {
        let audit = self.audit;
        let count = self.audit.clients_with(dependence).count();
        if count > 0 {
            let (_, heading) = dependence.labels();
            self.heading(&format!("{heading} ({})", grouped(count as u64)));
        }
        for client in audit.clients_with(dependence).take(self.shown_max) {
            self.client(client);
            self.questions(&client.questions);
        }
        self.more("  ", count.saturating_sub(self.shown_max));
    }

    fn client(&mut self, client: &AuditedClient<'_>) {
        let host = client.host;
        let system =
            host.system().map(|system| format!("{} (detected by {})", system.text, system.sign));
        let mut about = vec![system.unwrap_or("unknown operating system".into())];
        if client.asks_for_dns() {
            about.push("DNS server".into());
        }
        about.extend(client.node_type().map(|letter| format!("{letter}-node")));
        for (what, servers) in
            [("uses WINS", &host.wins_servers[..]), ("DHCP assigns WINS", client.servers_by_dhcp())]
        {
            let servers = Vec::from_iter(servers.iter().map(Ipv4Addr::to_string));
            if !servers.is_empty() {
                about.push(format!("{what} {}", servers.join(", ")));
            }
        }
        if !host.wins_servers.is_empty() {
            let ending = if host.refreshes == 1 { "" } else { "es" };
            let registrations = pluralize(host.registrations, "registration");
            about.push(format!("{registrations}, {} refresh{ending}", grouped(host.refreshes)));
        }
        about.push(pluralize(host.broadcasts, "broadcast"));
        if client.needed_by > 0 {
            let clients = pluralize(client.needed_by as u64, "client");
            about.push(format!("resolved only through WINS by {clients}"));
        } else if host.registrations + host.refreshes > 0 {
            about.push("no client was seen to need its records".into());
        }
        self.line("  ", &self.audit.display_host(client.address));
        self.line("      ", &about.join("; "));
    }

    fn questions(&mut self, all: &[EvaluatedQuestion<'_>]) {
        let (real, noise) =
            all.split_at(all.partition_point(|question| question.seen.noise.is_none()));
        for question in real.iter().take(self.shown_max) {
            let name = self.audit.display_name(question.name);
            let times = grouped(question.seen.times.into());
            self.line(&format!("      {name:19} {times:>5}x  "), &evidence(question));
        }
        self.more("      ", real.len().saturating_sub(self.shown_max));
        for same in noise.chunk_by(|a, b| a.verdict == b.verdict) {
            let names =
                Vec::from_iter(same.iter().map(|question| self.audit.display_name(question.name)));
            let rule = same[0].seen.noise.expect("noise sorts last").describe().0;
            let names =
                if self.shown_max > SHOWN_MAX { names.join(", ") } else { abbreviate_list(names) };
            self.line(&format!("      noise ({rule}): "), &names);
        }
    }

    fn noise(&mut self) {
        let noise = self.audit.noise();
        let all = self.audit.query_packets();
        let packets: u64 = noise.values().map(|count| count.packets).sum();
        if packets > 0 {
            let percent = packets * 100 / all;
            let all = pluralize(all, "query packet");
            self.heading(&format!("Noise: {} of {all} ({percent} %)", grouped(packets)));
        }
        for (rule, count) in noise {
            let (name, why) = rule.describe();
            let counts = counted(&[(count.questions, "lookup"), (count.packets, "packet")]);
            self.line(&format!("  {name:16}"), &format!("{counts}: {why}"));
        }
    }
}

fn counted(counts: &[(u64, &str)]) -> String {
    Vec::from_iter(counts.iter().map(|(count, thing)| pluralize(*count, thing))).join(", ")
}

fn evidence(question: &EvaluatedQuestion<'_>) -> String {
    let found = question.methods().into_iter().filter(|(_, way)| way.is_found());
    let mut parts =
        Vec::from_iter(found.map(|(by, way)| format!("{by} {}", abbreviate_list(&way.addresses))));
    if question.verdict == NameVerdict::OnlyWins {
        let dns = &question.seen.dns;
        parts.push(String::from(match dns.asked {
            _ if question.seen.is_for_dns => "on behalf of a DNS client",
            _ if dns.denied => "DNS: name not found",
            0 => "DNS not queried",
            _ => "no response from DNS",
        }));
    }
    let (_, verdict) = question.verdict.labels();
    if parts.is_empty() { verdict.into() } else { format!("{verdict} ({})", parts.join("; ")) }
}
