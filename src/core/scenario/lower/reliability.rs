//! Lowers `[reliability]`.

use super::PlanBuilder;
use crate::plan::reliability::{DEFAULTS, OPERATOR, Rate, Reliability};
use winstorm_language::diagnose::Diagnostic;
use winstorm_language::document::{Entry, Item, Toml};
use winstorm_language::tables::{PatchingKeys, RateKeys, ReliabilityKeys, ScenarioKeys};
use winstorm_language::{Keys, values};

const RATE_HINT: &str = r#"write a rate such as { mttf = "5y", mttr = "4h" }"#;

impl PlanBuilder<'_> {
    pub(super) fn reliability(&mut self) {
        let Some(table) = self.root.get(ScenarioKeys::RELIABILITY) else { return };
        let keys = ReliabilityKeys::read(table.keys());
        let mut rates = Reliability::default();
        for (key, item) in [
            (ReliabilityKeys::SERVER, keys.server),
            (ReliabilityKeys::SITE, keys.site),
            (ReliabilityKeys::LINK, keys.link),
            (ReliabilityKeys::SWITCH, keys.switch),
            (ReliabilityKeys::POWER_SUPPLY, keys.power_supply),
            (ReliabilityKeys::CLOUD_WITNESS, keys.cloud_witness),
            (ReliabilityKeys::ROUTER, keys.router),
            (ReliabilityKeys::SUBNET, keys.subnet),
            (ReliabilityKeys::SHARED_DISK, keys.shared_disk),
            (ReliabilityKeys::PATCHING, keys.patching),
        ] {
            let default = DEFAULTS.iter().find(|(own, _)| *own == key).map(|&(_, rate)| rate);
            let rate = match item {
                Some(item) => self.rate(key, item, default),
                None => default.filter(|_| keys.defaults),
            };
            rates.kinds.extend(rate.map(|rate| (key, rate)));
        }
        for entry in &keys.part.entries {
            self.check_part_title(entry);
            let rate = self.rate(ReliabilityKeys::PART, &entry.node, None);
            rates.parts.insert(entry.key.clone(), rate);
        }

        let written = keys.operator.and_then(|item| item.parse(values::interval));
        let is_guessed = keys.operator.map_or(keys.defaults, is_true);
        rates.operator = written.or(is_guessed.then_some(OPERATOR));
        rates.is_operator_guessed = is_guessed;
        self.plan.reliability = Some(rates);
    }

    /// Reads the value of `key`. Returns `None` if that is `false` or invalid.
    fn rate(&mut self, key: &str, item: &Item, default: Option<Rate>) -> Option<Rate> {
        if is_true(item) {
            if default.is_none() {
                self.out.refuse_literal(item.span, "there is no default for this rate", RATE_HINT);
            }
            return default;
        }
        let (mttf, mttr) = if key == ReliabilityKeys::PATCHING {
            let PatchingKeys { every, takes } = PatchingKeys::read(item.table()?);
            (every?, takes?)
        } else {
            let RateKeys { mttf, mttr } = RateKeys::read(item.table()?);
            (mttf?, mttr?)
        };
        if mttr >= mttf {
            let hint =
                format!("it works for {mttf} and is down for {mttr}; are the times swapped?");
            self.out.warn(
                Diagnostic::new(item.span, "the part is down at least half of the time").hint(hint),
            );
        }
        Some(Rate { mttf, mttr, guessed_from: None })
    }

    /// Reports an error unless the key of `entry` is the title of a part.
    fn check_part_title(&mut self, entry: &Entry) {
        // The plugins can list their equipment only for a valid plan.
        if !self.out.is_empty() {
            return;
        }
        let plan = &self.plan;
        let mut titles = Vec::from_iter(plan.hosts.iter().map(|host| host.name.to_string()));
        titles.extend(plan.links.iter().map(|link| format!("link {}", link.name)));
        titles.extend(plan.routers.iter().map(|router| format!("router {}", router.name)));
        titles.extend(plan.subnets.iter().map(|subnet| format!("subnet {}", subnet.name)));
        for site in &plan.sites {
            titles.extend([format!("site {}", site.name), format!("site {} cut off", site.name)]);
        }
        titles.extend(
            plan.failure_domains.iter().map(|own| format!("{} {}", own.kind.noun(), own.name)),
        );
        titles.extend(plan.equipment().iter().map(|item| format!("{} {}", item.kind, item.name)));
        if !titles.contains(&entry.key) {
            let unknown = Diagnostic::new(entry.key_span, format!("unknown part `{}`", entry.key));
            let titles = winstorm_base::unique_in_order(titles.into_iter());
            self.out.add(unknown.suggest_among(&entry.key, "parts", &titles));
        }
    }
}

fn is_true(item: &Item) -> bool {
    matches!(item.value, Toml::Switch(true))
}
