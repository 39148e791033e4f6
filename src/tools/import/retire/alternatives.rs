//! The alternatives of a scenario's guesses, under which a fix must work too.

use super::baseline::{Baseline, Pair, baseline};
use super::changes::Changes;
use super::rollout::client_settings;
use super::site::{Site, guesses_path, host_path};
use winstorm_base::{SortedMap, SortedSet, unique_in_order};
use winstorm_dhcp::keys::server::{ScopeKeys, ServerKeys, server_key};
use winstorm_language::document::{Entry, Item, Toml, override_value, write_value};
use winstorm_language::tables::GuessKeys;
use winstorm_scenario::metrics::impact::Impact;
use winstorm_scenario::{Assumption, Edit, ImpactGuess, Plan, Variation};

/// An alternative of a guess, or a combination of alternatives.
pub struct Alternative {
    /// The guesses that are replaced.
    guesses: Vec<Assumption>,
    /// The labels of their alternatives.
    labels: Vec<String>,
    pub(super) overrides: Vec<String>,
    /// The guess and what would settle it.
    pub(super) description: String,
    /// The results before the change, of the pairs that the guess concerns. An alternative may alter
    /// other lookups as a side effect of the way in which it is simulated.
    pub(super) baseline: Baseline,
}

impl Alternative {
    /// Describes the guesses and alternatives `chosen`, under which `plan` had `impact`.
    pub fn new(plan: &Plan, chosen: &[(&ImpactGuess, &Variation)], impact: &Impact) -> Alternative {
        let hosts = SortedMap::from_iter(plan.host_refs().map(|host| (plan.name_of(host), host)));
        let mut baseline = baseline(&impact.pairs);
        baseline.retain(|(id, name): &Pair, _| {
            hosts
                .get(&**id)
                .is_some_and(|&host| chosen.iter().any(|(guess, _)| guess.concerns(host, *name)))
        });
        let guesses = Vec::from_iter(chosen.iter().map(|(guess, _)| guess.assumption.clone()));
        let sources =
            unique_in_order(guesses.iter().filter_map(|guess| guess.settled_by.as_deref()))
                .join("; ");
        let unknown =
            unique_in_order(guesses.iter().map(|guess| &*guess.subject)).join(", together with ");
        // If two guesses set the same key, the later one wins, as in `Plan::varied`.
        let mut all = Variation::default();
        for (_, later) in chosen {
            let paths = SortedSet::from_iter(later.edits.iter().map(Edit::path));
            all.edits.retain(|edit| !paths.contains(&edit.path()));
            all.edits.extend_from_slice(&later.edits);
        }
        Alternative {
            guesses,
            labels: chosen.iter().map(|(_, variation)| variation.label.clone()).collect(),
            overrides: all.overrides(),
            description: format!("{unknown} (to settle it: {sources})"),
            baseline,
        }
    }

    /// Returns `true` if the alternative only lets other DHCP servers answer. That happens to some
    /// client sooner or later, so the changes for it are needed in any case.
    pub(super) fn is_inevitable(&self) -> bool {
        let mut paths = self.overrides.iter().filter_map(|text| text.split('=').next());
        let scopes = format!(".{}.", server_key(ServerKeys::SCOPES));
        let active = format!(".{}", ScopeKeys::ACTIVE);
        paths.all(|path| path.contains(&scopes) && path.ends_with(&active))
    }

    /// Returns `true` if one of the guesses, which are those of `base`, concerns a pair of `site`.
    pub(super) fn concerns(&self, base: &Plan, site: &Site, (id, name): &Pair) -> bool {
        // This is asked for every pair, so the edits are not compared.
        let is_replaced = |guess: &ImpactGuess| {
            self.guesses.iter().any(|own| own.subject == guess.assumption.subject)
        };
        site.hosts.get(id).is_some_and(|host| {
            base.impact_guesses
                .iter()
                .any(|guess| is_replaced(guess) && guess.concerns(host.index, *name))
        })
    }
}

/// Returns the override that adds the client settings of `changes` to the guesses of `base`.
/// Without it, an alternative that sets the same key as the fix would undo the fix.
///
/// `likeliest` is the site without alternatives, and `others` has the site under each alternative.
pub(super) fn guesses_override(
    base: &Plan,
    likeliest: &Site,
    others: &[(&Alternative, Site)],
    changes: &Changes,
) -> Option<String> {
    let mut guesses = base.source.get(&guesses_path())?.clone();
    let common = SortedSet::from_iter(client_settings(likeliest, changes));
    for (alternative, site) in others {
        let [guess] = &alternative.guesses[..] else { continue };
        let place = base.impact_guesses.iter().position(|own| own.assumption == *guess)?;
        let entries = entries_of(&mut guesses, place, &alternative.labels[0])?;
        let mentioned = alternative.overrides.join("\n");
        let mut settings = SortedMap::new();
        for setting in client_settings(site, changes) {
            // A common setting must be repeated if the alternative would override it.
            if mentioned.contains(&format!("{}=", setting.key)) || !common.contains(&setting) {
                settings.insert(host_path(&setting.entry, &setting.key), setting.value);
            }
        }
        entries.retain(|entry| !settings.contains_key(&entry.key));
        for (key, value) in settings {
            let node = override_value(0, 0, &value);
            entries.push(Entry { key, key_span: node.span, node });
        }
    }
    Some(format!("impact.guess={}", write_value(&guesses)))
}

/// Returns the paths and values of one alternative in the list `guesses`.
fn entries_of<'a>(guesses: &'a mut Item, guess: usize, label: &str) -> Option<&'a mut Vec<Entry>> {
    fn entries(item: &mut Item) -> Option<&mut Vec<Entry>> {
        if let Toml::Table(table) = &mut item.value { Some(&mut table.entries) } else { None }
    }
    let Toml::List(all) = &mut guesses.value else { return None };
    let alternatives =
        entries(all.get_mut(guess)?)?.iter_mut().find(|entry| entry.key == GuessKeys::ALTERNATIVES);
    let alternative = entries(&mut alternatives?.node)?.iter_mut().find(|entry| entry.key == label);
    entries(&mut alternative?.node)
}
