//! The attributes of a field, which both derives share.

use proc_macro2::TokenStream;
use quote::quote;
use syn::meta::ParseNestedMeta;
use syn::{Attribute, Error, Expr, ExprRange, ExprTuple, Ident, Lit, LitStr, RangeLimits, Result};

/// The contents of `#[key(...)]` or `#[part(...)]`.
#[derive(Default)]
pub(crate) struct Attributes {
    /// The names of the attributes that are present.
    present: Vec<Ident>,
    pub name: Option<LitStr>,
    /// The expression for the `Kind`, from `kind` or `range`.
    pub kind: Option<TokenStream>,
    pub default: Option<Lit>,
    pub one_of: Option<LitStr>,
    pub keywords: Option<Ident>,
    pub registry: Option<ExprTuple>,
    pub at: Option<Expr>,
    pub help: Option<LitStr>,
}

impl Attributes {
    /// Parses every `#[key(...)]` of `field`, which may contain the `allowed` names.
    pub(crate) fn of_field(field: &syn::Field, allowed: &[&str]) -> Result<Attributes> {
        let mut attributes = Attributes::default();
        for attribute in &field.attrs {
            let path = attribute.path();
            if path.is_ident("key") {
                attribute.parse_nested_meta(|meta| attributes.add(&meta, allowed))?;
            } else if path.is_ident("keys") || path.is_ident("profile") {
                return Err(Error::new_spanned(attribute, "write `#[key(...)]` on a field"));
            }
        }
        Ok(attributes)
    }

    /// Parses one attribute, which may contain the `allowed` names.
    pub(crate) fn parse(attribute: &Attribute, allowed: &[&str]) -> Result<Attributes> {
        let mut attributes = Attributes::default();
        attribute.parse_nested_meta(|meta| attributes.add(&meta, allowed))?;
        Ok(attributes)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.present.is_empty()
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.present.iter().any(|present| present == name)
    }

    fn add(&mut self, meta: &ParseNestedMeta, allowed: &[&str]) -> Result<()> {
        let ident = meta.path.require_ident()?;
        let name = ident.to_string();
        if !allowed.contains(&name.as_str()) {
            let allowed = allowed.join("`, `");
            return Err(meta.error(format!("unknown attribute; expected one of `{allowed}`")));
        }
        match name.as_str() {
            "required" | "flatten" | "advanced" | "setting" => {}
            // The reason is only for the reader of the code.
            "skip" => _ = meta.value()?.parse::<LitStr>()?,
            "name" => self.name = Some(meta.value()?.parse()?),
            "default" => self.default = Some(meta.value()?.parse()?),
            "one_of" => self.one_of = Some(meta.value()?.parse()?),
            "keywords" => self.keywords = Some(meta.value()?.parse()?),
            "registry" => self.registry = Some(meta.value()?.parse()?),
            "at" => self.at = Some(meta.value()?.parse()?),
            "help" => self.help = Some(meta.value()?.parse()?),
            "range" => self.kind = Some(kind_of_range(meta.value()?.parse()?)?),
            "kind" => {
                let kind: Expr = meta.value()?.parse()?;
                self.kind = Some(quote!({ use __derive::Kind::*; #kind }));
            }
            _ => unreachable!("`{name}` is allowed, but has no parser"),
        }
        for earlier in &self.present {
            if are_in_conflict(&earlier.to_string(), &name) {
                return Err(meta.error(format!("`{name}` cannot be combined with `{earlier}`")));
            }
        }
        self.present.push(ident.clone());
        Ok(())
    }
}

fn kind_of_range(range: Expr) -> Result<TokenStream> {
    match range {
        Expr::Range(ExprRange {
            start: Some(low),
            limits: RangeLimits::Closed(_),
            end: Some(high),
            ..
        }) => Ok(quote!(__derive::Kind::Number(#low, #high))),
        other => Err(Error::new_spanned(other, "expected a range such as `1..=5`")),
    }
}

fn are_in_conflict(first: &str, second: &str) -> bool {
    match (first.min(second), first.max(second)) {
        ("keywords", "one_of") => false,
        ("default", "required")
        | ("kind", "range")
        | ("advanced" | "help" | "kind" | "range" | "setting", "skip") => true,
        ("flatten" | "one_of", _) | (_, "flatten" | "one_of") => true,
        _ => first == second,
    }
}
