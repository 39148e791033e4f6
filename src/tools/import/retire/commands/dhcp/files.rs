//! Commands that remove WINS from the configuration files of dhcpd, dnsmasq and Kea.
//!
//! The commands find the statements themselves, because earlier steps shift the line numbers, and
//! because an included file may not have been imported. They turn each statement into a comment
//! where it stands, so the undo restores every level and keeps other edits. They are written in
//! Perl, which every Debian system has, because a statement may span or share lines.
//!
//! On each file, a command runs the fragments `includes` and `patterns` of a [`Dialect`], and then the
//! one that edits. That fragment uses these patterns:
//!
//! | pattern | matches | defined by |
//! |---|---|---|
//! | `$set` | a statement up to the name of its option (dhcpd, dnsmasq) | `patterns` |
//! | `$alias{codeN}` | the other names that the files give option N (dhcpd) | `patterns` |
//! | `$comment` | a comment (Kea) | `includes` |
//! | `$text` | a comment or a string (Kea) | `includes` |
//! | `$context` | a `user-context` with its nested objects (Kea) | `patterns` |
//! | `$entry` | an object that holds no other one, except in `$context` (Kea) | `patterns` |
//!
//! `A(*SKIP)(*F)|B` matches B anywhere but within A, which keeps edits out of comments and strings.
//!
//! Each edit leaves a `#winstorm` marker, which its `UNDO_` constant must match exactly. After a
//! change, run `cargo xtask ci --only dhcp-checklist`: it applies and undoes the commands on
//! generated configurations, and asks the real servers what they send.

use crate::retire::commands::{Script, Shell, sh};
use winstorm_dhcp::keys::software::DhcpSoftware;

/// The Perl statements for one program. Each works on the text of a whole file in `$_`.
struct Dialect {
    /// The files that Debian's service reads, as shell words.
    files: &'static str,
    /// The command that fails if the configuration is invalid, and says why.
    check: &'static str,
    /// The name of Debian's service.
    service: &'static str,
    /// Appends the included files to `@ARGV`.
    includes: &'static str,
    /// Defines the patterns that find options.
    patterns: &'static str,
    /// Passes each statement with option 44 through `off`.
    remove_wins: &'static str,
    /// Replaces the last digit of the node type P, and the rest of its token, by means of `hybrid`.
    end_p_node: &'static str,
}

const DHCPD: Dialect = Dialect {
    files: "/etc/dhcp/dhcpd.conf",
    check: "dhcpd -t",
    service: "isc-dhcp-server",
    includes: r#"push @ARGV, /#.*(*SKIP)(*F)|\binclude\s+"([^"]+)"/gi;"#,
    // A file may give an option another name, as in `option wins code 44 = ...`.
    patterns: r#"$alias{"code$2"} .= "|$1" while /#.*(*SKIP)(*F)|\boption\s+([\w-]+)\s+code\s+(\d+)/gi;
$set = qr/(?:#.*|"(?:\\.|[^"\\])*")(*SKIP)(*F)|(?<![\w-])(?:option|supersede|default|append|prepend)\s+(?:dhcp\.)?/i;"#,
    // A name without a value is part of an expression.
    remove_wins: r#"s/$set(?:netbios-name-servers$alias{code44})(?![\w-]|\s+code\s|\s*[,;)])(?:#.*|[^;{}])*+;\R?/off($&)/gie;"#,
    end_p_node: r"s/$set(?:netbios-node-type$alias{code46})[\s=]+(?:0x)?0*\K2(\s*;)\R?/hybrid($1)/gie;",
};

const DNSMASQ: Dialect = Dialect {
    files: "/etc/dnsmasq.conf /etc/dnsmasq.d/*",
    check: "dnsmasq --test",
    service: "dnsmasq",
    includes: r#"while (/^\h*(conf-|dhcp-opts)(file|dir)\h*=\h*"?([^\s,"]+)/gm) {
    for $path ($2 eq "dir" ? glob "$3/*" : "$3") { push @ARGV, $path; $bare{$path} = $1 ne "conf-" }
}"#,
    // Only tags may precede the code: 44 after a code is a value, and after `vendor:` a suboption.
    // The lines of a `dhcp-optsfile` have no key.
    patterns: r"$key = $bare{$file} ? qr/(?!#)/ : qr/dhcp-option(?:-force)?\h*=\h*/;
$set = qr/^\h*+$key(?:(?:(?:tag|net|set):[^,\s]+|(?!\d+\h*,)[^,:\s]+)\h*,\h*)*/m;",
    remove_wins: r"s/$set(?:44|option:netbios-ns)\h*,.*\n?/off($&)/gie;",
    end_p_node: r"s/$set(?:46|option:netbios-nodetype)\h*,\h*0*\K2(b?)(?!\S)\R?/hybrid($1)/gie;",
};

const KEA: Dialect = Dialect {
    files: "/etc/kea/kea-dhcp4.conf",
    check: "kea-dhcp4 -t /etc/kea/kea-dhcp4.conf",
    service: "kea-dhcp4-server",
    includes: r#"$comment = qr~(?>#.*|//.*|/\*(?s:.*?)\*/)~;
$text = qr/$comment|"(?:\\.|[^"\\])*"/;
push @ARGV, /$text(*SKIP)(*F)|<\?\s*include\s*"([^"]+)"/g;"#,
    patterns: r#"$context = qr/"user-context"\s*:\s*(\{(?:$text|[^{}]|(?-1))*+\})/;
sub is {
    my ($json, $id) = @_;
    $json =~ s/$comment|$context|($text)/$2/g;
    $json =~ /"(code|name)"\s*:\s*"?($id)\b/ && $json =~ /"data"/ && $json !~ /"space"\s*:\s*"(?!dhcp4")/;
}
$entry = qr/\{(?:$context|$text|[^{}])*+\}/;"#,
    // An entry takes the comma after it along, or else the one before it.
    // Kea refuses a reservation that reserves nothing, so one that has lost its only option gets the
    // class that every reserved client has anyway. The last statement moves that class into the
    // empty list that the reservation may already have.
    remove_wins: r#"for $item (qr/$entry(?:\s|$comment)*,/, qr/(?:,(?:\s|$comment)*)?$entry/) {
    s/$text(*SKIP)(*F)|$item\R?/is($&, "44|netbios-name-servers") ? off($&) : $&/ge;
}
sub is_emptied {
    my $json = shift;
    $json =~ /#winstorm# / and $json =~ s/$comment|($text)/$1/g
        and $json =~ /"(hw-address|duid|client-id|circuit-id|flex-id)"\s*:/
        and $json !~ /"(reservations|ip-address|hostname|client-classes|data)"\s*:(?!\s*(""|\[\s*\]))/;
}
s/$text(*SKIP)(*F)|\{(?=((?:$text|[^{}]|\{(?1)\})*+))/
    is_emptied($1) ? qq({ "client-classes": ["KNOWN"], #winstorm: added\n) : "{"/ge;
s/ "client-classes": \["KNOWN"\],( #winstorm: added\n)((?>$text|[^{}]|(\{(?:$text|[^{}]|(?-1))*+\}))*?"client-classes"\s*:\s*\[)/$2"KNOWN"$1/g;"#,
    end_p_node: r#"s{$text(*SKIP)(*F)|$entry}{
    my $json = $&;
    $json =~ s/$comment(*SKIP)(*F)|"data"\s*:\s*"\h*(?:0x)?0*\K2(\h*",?)\R?/hybrid($1)/e if is($json, "46|netbios-node-type");
    $json;
}ge;"#,
};

const OFF: &str =
    r#"sub off { my $lines = shift; chomp $lines; $lines =~ s/^/#winstorm# /gmr . "\n" }"#;
const UNDO_OFF: &str = "s/#winstorm# //g;";
const UNDO_ADDED: &str = r#"s/( "client-classes": \["KNOWN"\],|"KNOWN") #winstorm: added\n//g;"#;
const HYBRID: &str = r#"sub hybrid { "8$_[0] #winstorm: was 2\n" }"#;
const UNDO_HYBRID: &str = "s/8([^8]*) #winstorm: was 2/2$1/g;";

/// Returns the command that checks the configuration of `software` and restarts the server.
pub(super) fn restart(software: DhcpSoftware) -> Option<String> {
    match software {
        DhcpSoftware::Udhcpd => Some("systemctl restart udhcpd".into()),
        _ => Dialect::of(software).map(|dialect| dialect.restart_after(dialect.check)),
    }
}

/// Returns the command that checks the configuration of dnsmasq and restarts it.
pub(in crate::retire::commands) fn restart_dnsmasq() -> String {
    DNSMASQ.restart_after(DNSMASQ.check)
}

/// Returns the script that removes option 44 at every level. Returns `None` if `software` is not
/// one of the three programs.
pub(super) fn remove_wins(software: DhcpSoftware) -> Option<Script> {
    let dialect = Dialect::of(software)?;
    let change = [OFF, dialect.patterns, dialect.remove_wins];
    let mut undo = vec![UNDO_OFF];
    if software == DhcpSoftware::Kea {
        undo.push(UNDO_ADDED);
    }
    Some(Script::single(Shell::Sh, dialect.command(&change), dialect.command(&undo)))
}

/// Like [`remove_wins`], for the script that changes the node type P to H at every level.
pub(super) fn end_p_node(software: DhcpSoftware) -> Option<Script> {
    let dialect = Dialect::of(software)?;
    let change = [HYBRID, dialect.patterns, dialect.end_p_node];
    Some(Script::single(Shell::Sh, dialect.command(&change), dialect.command(&[UNDO_HYBRID])))
}

impl Dialect {
    fn of(software: DhcpSoftware) -> Option<Dialect> {
        match software {
            DhcpSoftware::Dhcpd => Some(DHCPD),
            DhcpSoftware::Dnsmasq => Some(DNSMASQ),
            DhcpSoftware::Kea => Some(KEA),
            _ => None,
        }
    }

    /// Returns a command line that restarts the server if `command` succeeds.
    fn restart_after(&self, command: &str) -> String {
        format!("{command} && systemctl restart {}", self.service)
    }

    /// Returns a command that applies `statements` to each file and restarts the server. It fails if
    /// they change nothing, and restores the files if the server refuses the result.
    ///
    /// It writes into the existing files, which may be symbolic links or mount points.
    fn command(&self, statements: &[&str]) -> String {
        let body = format!("{}\n{}", self.includes, statements.join("\n")).replace('\n', "\n    ");
        let check = self.check;
        let program = format!(
            r#"
sub save {{ open F, ">", $_[0] and print F $_[1] and close F or die "$_[0]: $!\n" }}
while ($file = shift) {{
    next if $seen{{$file}}++ or not -f $file;
    open F, "<", $file or die "$file: $!\n";
    $_ = $old = <F>;
    {body}
    next if $_ eq $old;
    $before{{$file}} = $old;
    save($file, $_);
    print "changed $file\n";
}}
%before or die "found nothing to change\n";
exit if system("{check}") == 0;
save($_, $before{{$_}}) for keys %before;
die "the check failed, so the files were restored\n";
"#
        );
        self.restart_after(&format!("perl -0777 -e {} {}", sh(program), self.files))
    }
}
