//! Lowers the host keys `switch`, `power` and `site`, and resolves references to the failure domains
//! that they define.

use super::PlanBuilder;
use crate::world::failure_domain::FailureDomainKind;
use winstorm_language::diagnose::Diagnostic;
use winstorm_language::document::Span;
use winstorm_language::tables::HostKeys;
use winstorm_sim::HostId;

impl PlanBuilder<'_> {
    /// Adds `host` to the failure domains that the `keys` of its entry name.
    pub(super) fn join_failure_domains(&mut self, host: HostId, keys: &HostKeys<'_>) {
        let subnet = self.plan.subnets.get(self.plan.hosts[host.index()].subnet.index());
        let site = match keys.site {
            Some(name) => Some(self.declare_site(name)),
            None => subnet.and_then(|subnet| subnet.site().cloned()),
        };
        for kind in FailureDomainKind::ALL {
            let name = match kind {
                FailureDomainKind::Switch => keys.switch,
                FailureDomainKind::Power => keys.power,
                FailureDomainKind::Site => site.as_deref(),
            };
            if let Some(name) = name {
                self.plan.failure_domains.add(kind, name.trim(), host);
            }
        }
    }

    /// Puts `host` in the site `name`, as its key `site` would. Reports an error at `span` if the host
    /// is in another site.
    pub fn join_site(&mut self, host: HostId, name: &str, span: Span) {
        let name = &self.declare_site(name);
        match self.plan.failure_domains.site_of(host) {
            Some(other) if other != name => {
                let message = format!("`{}` is already in site `{other}`", self.plan.name_of(host));
                let hint =
                    "a host is in one site; see the key `site` of the host and of its subnet";
                self.out.refuse(span, message, hint);
            }
            _ => self.plan.failure_domains.add(FailureDomainKind::Site, name, host),
        }
    }

    /// Returns the hosts of the failure domain `name`, or reports an error at `span`.
    pub(crate) fn hosts_of_domain(
        &mut self,
        kind: FailureDomainKind,
        name: &str,
        span: Span,
    ) -> Option<Vec<HostId>> {
        let domains = &self.plan.failure_domains;
        let name = name.trim();
        if let Some(hosts) = domains.hosts(kind, name) {
            return Some(hosts.clone());
        }
        let of_kind = domains.iter().filter(|domain| domain.kind == kind);
        let known = Vec::from_iter(of_kind.map(|domain| domain.name));
        let (noun, key) = (kind.noun(), kind.key());
        let error = Diagnostic::new(span, format!("unknown {noun} `{name}`"));
        self.out.add(if known.is_empty() {
            error.hint(format!("name the {noun} in the key `{key}` of its hosts"))
        } else {
            error.suggest_among(name, "defined", &known)
        });
        None
    }
}

/// Splits a selector such as `power rack-1` into the kind and the name of a failure domain.
pub(super) fn split_selector(text: &str) -> Option<(FailureDomainKind, &str)> {
    let (key, name) = text.split_once(' ')?;
    Some((FailureDomainKind::ALL.into_iter().find(|kind| kind.key() == key)?, name))
}
