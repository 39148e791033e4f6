//! Draws the network diagram: a card for each subnet and router, with a rail beside them for each
//! connection. The browser lays it out, so it fits any width and no texts overlap.

use crate::format::{escape, grouped, pluralize, sorted_by_key};
use crate::html::Html;
use petgraph::graph::{NodeIndex, UnGraph};
use petgraph::visit::{Dfs, EdgeRef};
use winstorm_scenario::{Plan, amounts};

/// The maximum number of subnets and routers drawn in the network diagram, where each is shown as a
/// card. `winstorm explain` lists those that are omitted.
const CARDS_MAX: usize = 60;
/// The maximum number of host entries, and of links, on one card.
const ENTRIES_MAX: usize = 24;
/// The maximum number of hosts of one group that are listed individually.
const HOSTS_LISTED_MAX: usize = 4;

/// The card of a subnet or router: its name, a short description, and its hosts as markup.
struct Card {
    name: String,
    facts: String,
    hosts: String,
}

pub(super) fn network(page: &mut Html, plan: &Plan) {
    let graph = graph(plan);
    // Order the cards depth-first, so that neighbours are close together.
    let (mut order, mut walk) = (Vec::new(), Dfs::empty(&graph));
    for start in graph.node_indices() {
        walk.move_to(start);
        order.extend(std::iter::from_fn(|| walk.next(&graph)));
    }
    order.truncate(CARDS_MAX);
    let row_of =
        |node: NodeIndex| order.iter().position(|other| *other == node).map(|place| place + 1);
    let rails = graph.edge_references().filter_map(|edge| {
        let (a, b) = (row_of(edge.source())?, row_of(edge.target())?);
        Some((a.min(b), a.max(b), edge.weight().is_some()))
    });
    let rails = sorted_by_key(rails, |&(top, bottom, _)| bottom - top);
    let (mut columns, mut markup): (Vec<Vec<(usize, usize)>>, _) = (Vec::new(), String::new());
    for (top, bottom, is_link) in rails {
        let free =
            columns.iter().position(|taken| taken.iter().all(|&(a, b)| b <= top || bottom <= a));
        let column = free.unwrap_or(columns.len());
        columns.resize(columns.len().max(column + 1), Vec::new());
        columns[column].push((top, bottom));
        let class = if is_link { "rail link" } else { "rail" };
        let line = column + 3;
        markup +=
            &format!("<i class=\"{class}\" style=\"grid-area:{top}/-{line}/{bottom}/-2\"></i>");
    }
    for (row, &node) in (1..).zip(&order) {
        let Card { name, facts, hosts } = &graph[node];
        let ways = graph.edges(node).take(ENTRIES_MAX).filter_map(|edge| {
            let way = format!("to {} by {}", graph[edge.target()].name, edge.weight().as_ref()?);
            Some(format!("<div class=\"soft\">{}</div>", escape(&way)))
        });
        let (name, facts, ways) = (escape(name), escape(facts), ways.collect::<String>());
        markup += &format!("\n<div class=\"card\" style=\"grid-area:{row}/-2\"><b>{name}</b> ");
        markup += &format!("<span class=\"soft\">{facts}</span><div>{hosts}</div>{ways}</div>");
    }
    page.heading("Network");
    page.paragraph(
        "soft",
        "Servers and nodes are green, other hosts blue. Choose one for its messages.",
    );
    let rails = columns.len().max(1);
    page.markup(&format!("<div class=\"network\" style=\"--rails:{rails}\">{markup}</div>"));
    page.more(graph.node_count(), CARDS_MAX, "subnets and routers, which `winstorm explain` lists");
}

/// Builds the graph whose nodes are the subnets and routers. An edge that represents a link holds a
/// description of that link. A router that exists only because a link implies it shares the node of
/// its subnet.
fn graph(plan: &Plan) -> UnGraph<Card, Option<String>> {
    let mut graph = UnGraph::default();
    for (place, subnet) in plan.subnets.iter().enumerate() {
        let hosts = if place < CARDS_MAX { hosts_on(plan, place) } else { String::new() };
        let facts = format!("subnet {}", subnet.prefix);
        graph.add_node(Card { name: subnet.name.clone(), facts, hosts });
    }
    let mut routers = Vec::new();
    for router in &plan.routers {
        let on: Vec<NodeIndex> =
            router.attached.iter().map(|(subnet, _)| NodeIndex::new(subnet.index())).collect();
        if let ([subnet], true) = (&on[..], router.implied) {
            routers.push(*subnet);
            continue;
        }
        let subnets = Vec::from_iter(on.iter().map(|&it| &*graph[it].name)).join(", ");
        let facts = format!("router on {subnets}");
        let node = graph.add_node(Card { name: router.name.clone(), facts, hosts: String::new() });
        on.into_iter().for_each(|subnet| _ = graph.add_edge(node, subnet, None));
        routers.push(node);
    }
    for link in &plan.links {
        let [a, b] = link.ends.map(|end| routers[end.0 as usize]);
        let delay = amounts::between(link.medium.delay);
        graph.add_edge(a, b, Some(format!("the link {}, {delay}", link.name)));
    }
    graph
}

fn hosts_on(plan: &Plan, subnet: usize) -> String {
    let mut entries = Vec::new();
    for (first, hosts) in plan.by_group().filter(|(_, hosts)| !hosts[0].computer.is_empty()) {
        let here = (first.0..).zip(hosts).filter_map(|(n, host)| {
            Some((n, host, host.adapters().find(|on| on.0.index() == subnet)?.1))
        });
        let (here, group) = (Vec::from_iter(here), plan.group_of(first));
        let class =
            if hosts[0].has_server || hosts[0].needs_registry { "chip serving" } else { "chip on" };
        let mut chip = |host: u32, name: &str, fact: String| {
            let (name, fact) = (escape(name), escape(&format!("{fact} · {}", group.profile)));
            entries.push(format!(
                "<a class=\"{class}\" href=\"#messages\" data-host=\"{host}\">{name} \
                 <small>{fact}</small></a>"
            ));
        };
        if here.len() > HOSTS_LISTED_MAX {
            chip(here[0].0, &group.template, pluralize(here.len() as u64, "host"));
            continue;
        }
        for (n, host, address) in here {
            let fixed = (!address.is_unspecified()).then(|| address.to_string());
            chip(n, &host.name, fixed.unwrap_or("automatic".into()));
        }
    }
    let more = entries.split_off(entries.len().min(ENTRIES_MAX)).len() as u64;
    entries.extend((more > 0).then(|| format!("and {} more", grouped(more))));
    entries.join(" ")
}
