//! Parses DHCP failover relationships: the output of `Get-DhcpServerv4Failover` as a list or a CSV
//! file, the `failover peer` declaration of dhcpd, and the high availability hook of Kea.
//!
//! Only the servers, their roles and the scopes are read. The other settings control the failover
//! protocol, which is not simulated, and may include a secret.

use crate::facts::{Citation, Export, FailoverFact, MachineRef};
use crate::formats::text::fields::{self, is_among};
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult, lines};
use crate::formats::text::table::rows;
use serde_json::Value;
use winstorm_base::SortedSet;

/// The properties that are read on Windows. The collector adds the first.
const PROPERTIES: &str = "dhcpserver partnerserver serverrole scopeid";
const OTHER_PROPERTIES: &str = "name mode loadbalancepercent reservepercent maxclientleadtime \
    stateswitchinterval state autostatetransition enableauth sharedsecret primaryserverip \
    primaryservername secondaryserverip secondaryservername servertype pscomputername cimclass \
    ciminstanceproperties cimsystemproperties";
/// The statements of a `failover peer` declaration that only control the protocol (dhcpd.conf(5)).
const DHCPD_PROTOCOL: &str = "port max-response-delay max-unacked-updates mclt split hba \
    auto-partner-down max-lease-misbalance max-lease-ownership min-balance max-balance";
const UNKNOWN: &str = "unknown DHCP failover setting";

pub(crate) fn is_typical(line: &str) -> bool {
    let key = line.split_once(':').map_or("", |(key, _)| key.trim());
    is_heading(line) || is_among(key, "partnerserver maxclientleadtime autostatetransition")
}

fn is_heading(line: &str) -> bool {
    line.split([',', ';']).any(|cell| cell.trim_matches('"') == "partnerserver")
}

/// Reads the output of `Get-DhcpServerv4Failover`.
pub(crate) fn read(text: &str, export: &mut Export) {
    if lines(text).any(|line| is_heading(&line.text.to_lowercase())) {
        read_csv(text, export);
    } else {
        read_list(text, export);
    }
    for fact in std::mem::take(&mut export.failover) {
        if fact.scopes.is_empty() {
            let line = ExportLine { number: fact.at.line, ..ExportLine::default() };
            export.warn(line, "the relationship lists no scope; use the collector".into());
        }
        export.failover.push(fact);
    }
}

fn read_csv(text: &str, export: &mut Export) {
    for row in rows(text, is_heading, export) {
        let mut fact = FailoverFact::new(export.cite(row.line));
        for key in PROPERTIES.split(' ') {
            let outcome = fact.set_property(key, row.cell(key).unwrap_or_default());
            export.ok_or_warn(row.line, outcome);
        }
        export.failover.push(fact);
    }
}

fn read_list(text: &str, export: &mut Export) {
    let mut seen = SortedSet::new();
    let mut has_open_scopes = false;
    export.each_line(text, &['#'], |line, export| {
        let (key, value) = match line.text.split_once(':') {
            _ if fields::is_prompt(line.text) => return Ok(()),
            Some((key, value)) => (key.trim().to_lowercase(), value.trim()),
            // PowerShell wraps a long list.
            None if has_open_scopes => ("scopeid".into(), line.text),
            None => return Err(UNKNOWN.into()),
        };
        if !is_among(&key, PROPERTIES) && !is_among(&key, OTHER_PROPERTIES) {
            return Err(UNKNOWN.into());
        }
        // A repeated property begins the next relationship.
        if seen.is_empty() || seen.contains(&key) && !has_open_scopes {
            seen.clear();
            export.failover.push(FailoverFact::new(export.cite(line)));
        }
        seen.insert(key.clone());
        has_open_scopes = key == "scopeid" && value.ends_with(',');
        export.failover.last_mut().expect("a relationship has begun").set_property(&key, value)
    });
}

/// Returns the servers that the name of an `Export-DhcpServer` file suggests. The file itself does
/// not name its server. The collector calls it `dhcp-SERVER.xml`.
pub(crate) fn suggested_servers(export: &Export) -> Vec<MachineRef> {
    let name = export.base_name();
    let stem = name.trim_end_matches(".gz").trim_end_matches(".xml");
    stem.strip_prefix("dhcp-").into_iter().chain([stem]).filter_map(MachineRef::of).collect()
}

impl FailoverFact {
    pub(crate) fn new(at: Citation) -> FailoverFact {
        FailoverFact { at, ..FailoverFact::default() }
    }

    /// Reads an entry of Kea's `high-availability` list. The caller adds the scopes.
    pub(crate) fn of_kea(at: Citation, relationship: &Value) -> LineResult<FailoverFact> {
        let mut fact = FailoverFact::new(at);
        let peers = relationship["peers"].as_array().map_or(&[][..], Vec::as_slice);
        let is_own = |peer: &Value| peer["name"] == relationship["this-server-name"];
        let own = peers.iter().find(|peer| is_own(peer));
        let own = own.ok_or("`this-server-name` is not the name of a peer")?;
        fact.own = host_of_peer(own);
        fact.partners =
            peers.iter().filter(|peer| !is_own(peer)).filter_map(host_of_peer).collect();
        fact.is_primary = (own["role"] != "backup").then(|| own["role"] == "primary");
        Ok(fact)
    }

    /// Reads a statement of a `failover peer` declaration.
    pub(crate) fn read_dhcpd_statement(&mut self, words: &[&str]) -> LineResult {
        match words {
            [role @ ("primary" | "secondary")] => self.is_primary = Some(*role == "primary"),
            ["address", own] => self.own = machine(own)?,
            ["peer", "address", partner] => self.partners = Vec::from_iter(machine(partner)?),
            ["peer", "port", _] | ["load", "balance", ..] => return Err(LineIssue::IRRELEVANT),
            [first, ..] if is_among(first, DHCPD_PROTOCOL) => return Err(LineIssue::IRRELEVANT),
            _ => return Err(UNKNOWN.into()),
        }
        Ok(())
    }

    fn set_property(&mut self, key: &str, value: &str) -> LineResult {
        match key {
            _ if value.is_empty() => {}
            "dhcpserver" => self.own = machine(value)?,
            "partnerserver" => self.partners = Vec::from_iter(machine(value)?),
            "serverrole" if is_among(value, "active standby") => {
                self.is_primary = Some(is_among(value, "active"));
            }
            "serverrole" => return Err(UNKNOWN.into()),
            "scopeid" => {
                let list = value.trim_matches(['{', '}']);
                let shown = list.trim_end_matches(['.', '…']);
                for word in shown.split([',', ' ']).filter(|word| !word.is_empty()) {
                    self.scopes.push(fields::address(word)?);
                }
                if shown != list {
                    return Err("PowerShell shortened the list of scopes; set \
                                `$FormatEnumerationLimit = -1`, and export again"
                        .into());
                }
            }
            _ => return Err(LineIssue::IRRELEVANT),
        }
        Ok(())
    }
}

/// Parses an address or a host name. Returns `None` for the local host.
fn machine(word: &str) -> LineResult<Option<MachineRef>> {
    Ok(MachineRef::of(&fields::dns_name(word)?))
}

/// Returns the host in a Kea peer's URL, such as `http://10.1.0.2:8000/`, without any user or password.
fn host_of_peer(peer: &Value) -> Option<MachineRef> {
    let after_user = peer["url"].as_str()?.split_once("://")?.1.rsplit('@').next()?;
    machine(after_user.split([':', '/']).next()?).ok()?
}
