//! Parses the `browse.dat` of Samba's nmbd (measured on nmbd 4.17), which lists the roles of hosts
//! but no addresses.
//!
//! ```text
//! "NAME" server-type "comment" "WORKGROUP"
//! ```

use crate::facts::{ClientFact, Export};
use crate::formats::text::fields::number_in;
use crate::formats::text::lines::LineIssue;
use winstorm_browser::wire::browse::ServerType;

pub(crate) fn is_typical(line: &str) -> bool {
    split(line).is_some()
}

pub(crate) fn read(text: &str, export: &mut Export) {
    export.each_line(text, &[], |line, export| {
        let (name, bits, workgroup) = split(line.text).ok_or("not a browse.dat entry")?;
        if ServerType(bits).contains(ServerType::DOMAIN_ENUM) {
            return Err(LineIssue::left_out("the entry is a workgroup, not a computer"));
        }
        export.clients.push(ClientFact {
            at: export.cite(line),
            name: Some(name.to_uppercase()),
            workgroup: Some(workgroup.to_uppercase()),
            server_type: Some(bits),
            ..ClientFact::default()
        });
        Ok(())
    });
}

/// Splits a line into name, server type and workgroup. Parses from both ends, because quotes in the
/// comment are not escaped.
fn split(line: &str) -> Option<(&str, u32, &str)> {
    let (name, rest) = line.strip_prefix('"')?.split_once("\" ")?;
    let (bits, rest) = rest.split_once('"')?;
    let (_, workgroup) = rest.strip_suffix('"')?.rsplit_once(" \"")?;
    let bits = number_in(bits, 16).ok()?;
    (!name.is_empty() && !workgroup.is_empty()).then_some((name, bits, workgroup))
}
