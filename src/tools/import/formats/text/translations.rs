//! The translated values in the output of Windows commands, and the code pages that they reveal.
//!
//! The lists need not be complete, because callers report a word that is missing and keep the
//! default. Few of the words were checked against real output; see `docs/reference/formats.md`.

use super::fields::{contains_any, is_among};
use encoding_rs::{BIG5, EUC_KR, GBK, SHIFT_JIS};
use winstorm_wire::CodePage;
use winstorm_wire::name_service::NodeType;

const ON: &str = "yes enabled ja aktiviert oui activé sí si sì habilitado attivato abilitato sim \
                  ativado activado ingeschakeld aktiverad aktiverat aktiveret aktivert kyllä \
                  käytössä tak włączony włączone ano povoleno igen engedélyezve evet etkin да \
                  включен включено ναι ενεργοποιημένο はい 有効 是 已启用 启用 啟用 已啟用 예 사용";
const OFF: &str = "no disabled nein deaktiviert non désactivé deshabilitado disattivato \
                   disabilitato não desativado desactivado nee uitgeschakeld nej nei inaktiverad \
                   inaktiverat deaktiveret deaktivert ei nie wyłączony wyłączone ne zakázáno nem \
                   letiltva hayır нет отключен отключено όχι απενεργοποιημένο いいえ 無効 否 \
                   已禁用 禁用 停用 已停用 아니요 아니오";
const OFF_PHRASES: [&str; 3] = ["devre dışı", "사용 안 함", "ei käytössä"];
const NODE_TYPES: [(NodeType, &[&str]); 4] = [
    (NodeType::H, &["brid", "hybryd", "гибрид", "υβριδ", "ハイブリッド", "혼성"]),
    (NodeType::B, &["broadcast", "diffusion", "difusi", "широковещ", "ブロードキャスト", "广播"]),
    (NodeType::P, &["peer", "point", "homologue", "punto", "однорангов", "ピア"]),
    (NodeType::M, &["mix", "gemischt", "misto", "mieszany", "смешан"]),
];
/// Fragments of the node type "Unknown", which Windows shows if no type is configured.
const UNKNOWN: [&str; 9] = [
    "unknown",
    "unbekannt",
    "inconnu",
    "desconocido",
    "sconosciuto",
    "desconhecido",
    "onbekend",
    "неизвест",
    "不明",
];
/// Fragments of the label "Host Name".
const HOST_NAME: [&str; 8] = [
    "host",
    "nom de l'h",
    "имя компьютера",
    "ホスト名",
    "主机名",
    "主機名稱",
    "호스트 이름",
    "bilgisayar adı",
];
/// The single-byte code pages of the languages above: OEM pages, and then ANSI pages.
const PAGES: [u16; 10] = [850, 866, 852, 857, 737, 1252, 1251, 1250, 1254, 1253];
/// The number of bytes from which the code page is detected.
const SAMPLE_LEN: usize = 16 << 10;

/// Parses a lower-case word for yes, no, enabled or disabled.
pub(crate) fn flag(value: &str) -> Option<bool> {
    let is_off = is_among(value, OFF) || OFF_PHRASES.contains(&value);
    (is_off || is_among(value, ON)).then_some(!is_off)
}

/// Returns the node types that a lower-case `value` may mean, the likeliest first. The list is
/// empty for "Unknown". Returns `None` if the word is not known.
pub(crate) fn node_types(value: &str) -> Option<Vec<NodeType>> {
    match NODE_TYPES.iter().find(|(_, words)| contains_any(value, words)) {
        Some(&(node_type, _)) => Some(vec![node_type]),
        // The Chinese and Turkish words for "hybrid" also mean "mixed".
        None if contains_any(value, &["混合", "karma"]) => Some(vec![NodeType::H, NodeType::M]),
        None => contains_any(value, &UNKNOWN).then(Vec::new),
    }
}

pub(crate) fn is_host_name_label(label: &str) -> bool {
    contains_any(label, &HOST_NAME)
}

/// Decodes `ipconfig` output in the code page that yields the most known words. Returns `None` if
/// no code page yields more than `page`.
pub(crate) fn decode(bytes: &[u8], page: CodePage) -> Option<String> {
    type Decoder = Box<dyn Fn(&[u8]) -> String>;
    let single = |page: CodePage| -> Decoder {
        let letter = move |&byte: &u8| page.decode(byte).unwrap_or(char::REPLACEMENT_CHARACTER);
        Box::new(move |bytes| bytes.iter().map(letter).collect())
    };
    let double = [SHIFT_JIS, GBK, EUC_KR, BIG5].map(|encoding| -> Decoder {
        Box::new(move |bytes| encoding.decode_without_bom_handling(bytes).0.into())
    });
    let start = bytes.iter().position(|byte| !byte.is_ascii())?;
    let sample = &bytes[start.saturating_sub(80)..bytes.len().min(start + SAMPLE_LEN)];
    let score = |decoder: &Decoder| {
        let text = decoder(sample).to_lowercase();
        let fields = text.lines().filter_map(|line| line.split_once(": "));
        let known = fields.map(|(label, value)| {
            let is_known = flag(value.trim()).is_some() || node_types(value).is_some();
            usize::from(is_known) + usize::from(is_host_name_label(label))
        });
        known.sum::<usize>()
    };
    let others = PAGES.into_iter().flat_map(CodePage::try_from).map(single).chain(double);
    let best = others.rev().max_by_key(score)?;
    (score(&best) > score(&single(page))).then(|| best(bytes))
}
