//! One field of a struct of keys: its attributes, and the code that declares and reads it.
//!
//! The generated code expects the support module of `winstorm-language` under the name `__derive`.

use proc_macro2::TokenStream;
use quote::{format_ident, quote, quote_spanned};
use syn::ext::IdentExt;
use syn::meta::ParseNestedMeta;
use syn::{
    Attribute, Error, Expr, ExprLit, ExprRange, GenericArgument, Ident, Lit, LitStr, Meta,
    PathArguments, RangeLimits, Result, Type,
};

/// What a field stands for.
pub(crate) enum Role {
    Key(Box<Key>),
    /// The keys of another struct.
    Flatten,
    /// The keys of another struct and the plugins' `keywords`, of which exactly one is required.
    OneOf {
        decides: LitStr,
        keywords: Option<Ident>,
    },
}

/// A field that is one key.
pub(crate) struct Key {
    field: Ident,
    name: String,
    help: String,
    /// The type of the field, without `Spanned`.
    value_type: Type,
    is_spanned: bool,
    is_required: bool,
    /// The expression for the `Kind`, unless the type determines it.
    kind: Option<TokenStream>,
    /// The default as TOML.
    default: Option<String>,
}

/// The contents of `#[key(...)]`.
#[derive(Default)]
struct Attributes {
    /// The names of the attributes that are present.
    present: Vec<Ident>,
    name: Option<LitStr>,
    kind: Option<TokenStream>,
    default: Option<Lit>,
    one_of: Option<LitStr>,
    keywords: Option<Ident>,
}

impl Role {
    pub(crate) fn parse(field: &syn::Field, name: &Ident) -> Result<Role> {
        let mut attributes = Attributes::default();
        for attribute in &field.attrs {
            if attribute.path().is_ident("key") {
                attribute.parse_nested_meta(|meta| attributes.add(&meta))?;
            } else if attribute.path().is_ident("keys") {
                return Err(Error::new_spanned(attribute, "write `#[key(...)]` on a field"));
            }
        }
        if attributes.has("flatten") {
            return Ok(Role::Flatten);
        }
        if let Some(decides) = attributes.one_of {
            return Ok(Role::OneOf { decides, keywords: attributes.keywords });
        }
        if let Some(keywords) = attributes.keywords {
            return Err(Error::new(keywords.span(), "`keywords` needs `one_of`"));
        }
        Ok(Role::Key(Box::new(Key::new(field, name, attributes)?)))
    }
}

impl Attributes {
    fn has(&self, name: &str) -> bool {
        self.present.iter().any(|present| present == name)
    }

    fn add(&mut self, meta: &ParseNestedMeta) -> Result<()> {
        let name = meta.path.require_ident()?;
        match name.to_string().as_str() {
            "required" | "flatten" => {}
            "name" => self.name = Some(meta.value()?.parse()?),
            "default" => self.default = Some(meta.value()?.parse()?),
            "one_of" => self.one_of = Some(meta.value()?.parse()?),
            "keywords" => self.keywords = Some(meta.value()?.parse()?),
            "kind" => {
                let kind: Expr = meta.value()?.parse()?;
                self.kind = Some(quote!({ use __derive::Kind::*; #kind }));
            }
            "range" => match meta.value()?.parse()? {
                Expr::Range(ExprRange {
                    start: Some(low),
                    limits: RangeLimits::Closed(_),
                    end: Some(high),
                    ..
                }) => {
                    self.kind = Some(quote!(__derive::Kind::Number(#low, #high)));
                }
                other => return Err(Error::new_spanned(other, "expected a range such as `1..=5`")),
            },
            _ => {
                return Err(meta.error(
                    "unknown attribute; expected `required`, `default`, `range`, `kind`, `name`, \
                     `flatten`, `one_of` or `keywords`",
                ));
            }
        }
        for earlier in &self.present {
            if are_in_conflict(&earlier.to_string(), &name.to_string()) {
                return Err(meta.error(format!("`{name}` cannot be combined with `{earlier}`")));
            }
        }
        self.present.push(name.clone());
        Ok(())
    }
}

fn are_in_conflict(first: &str, second: &str) -> bool {
    match (first.min(second), first.max(second)) {
        ("keywords", "one_of") => false,
        ("default", "required") | ("kind", "range") => true,
        ("flatten" | "one_of", _) | (_, "flatten" | "one_of") => true,
        _ => first == second,
    }
}

impl Key {
    fn new(field: &syn::Field, name: &Ident, attributes: Attributes) -> Result<Key> {
        let error = |message| Err(Error::new(name.span(), message));
        let mut help = first_paragraph(&field.attrs);
        if help.is_empty() {
            return error("a key needs a doc comment, which becomes its help text");
        }
        let inner = type_argument(&field.ty, "Spanned");
        let value_type = inner.unwrap_or(&field.ty).clone();
        let mut default = None;
        if let Some(literal) = &attributes.default {
            if help.contains("Default:") {
                return error("remove \"Default:\" from the doc comment; `default` adds it");
            }
            let (toml, shown) = match literal {
                Lit::Bool(switch) => (switch.value.to_string(), format!("`{}`", switch.value)),
                Lit::Int(number) => (number.base10_digits().into(), number.base10_digits().into()),
                Lit::Str(text) => (format!("{:?}", text.value()), format!("`{}`", text.value())),
                _ => return error("a default is a boolean, an integer or a string"),
            };
            help += &format!(" Default: {shown}.");
            default = Some(toml);
        } else if !can_be_empty(&value_type) {
            return error("a key needs a `default`, or a type such as `Option` that can be empty");
        }
        Ok(Key {
            field: name.clone(),
            is_required: attributes.has("required"),
            name: attributes.name.map_or(name.unraw().to_string(), |name| name.value()),
            help,
            value_type,
            is_spanned: inner.is_some(),
            kind: attributes.kind,
            default,
        })
    }

    /// Returns the name of the constants for this key: the name of the field in uppercase.
    pub(crate) fn constant(&self) -> Ident {
        format_ident!("{}", self.field.unraw().to_string().to_uppercase())
    }

    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    /// Returns a constant expression for the `Key`. It fails to compile, with an error at the field,
    /// if the type, the kind and the default do not agree.
    pub(crate) fn declaration(&self) -> TokenStream {
        let Key { name, help, is_required, .. } = self;
        let span = self.field.span();
        let value_type = with_static_lifetimes(&self.value_type);
        let natural = quote_spanned!(span=> <#value_type as __derive::Value>::KIND);
        let kind = self.kind.as_ref().unwrap_or(&natural);
        let mut checks = TokenStream::new();
        if self.kind.is_some() {
            let message = format!("the type of `{name}` cannot hold its kind or range");
            checks.extend(quote_spanned! {span=>
                assert!(__derive::can_hold(&#natural, &KIND), #message);
            });
        }
        if let Some(default) = &self.default {
            let message = format!("the default of `{name}` is not a valid value");
            checks.extend(quote_spanned! {span=>
                assert!(__derive::accepts_default(&KIND, #default), #message);
            });
        }
        quote!({
            const KIND: __derive::Kind = #kind;
            #checks
            __derive::Key { name: #name, kind: KIND, required: #is_required, doc: #help, default: None }
        })
    }

    /// Returns an expression that reads the field from `table`. The constant `declared` is its `Key`.
    pub(crate) fn reader(&self, declared: &Ident) -> TokenStream {
        let name = &self.name;
        let value = match &self.default {
            Some(default) => {
                quote!(__derive::read_or_default(table, #name, &#declared.kind, #default))
            }
            None => quote!(__derive::read_or_empty(table, #name, &#declared.kind)),
        };
        if self.is_spanned { quote!(__derive::Spanned::new(table, #name, #value)) } else { value }
    }
}

/// Returns the first paragraph of a doc comment as one line.
fn first_paragraph(attributes: &[Attribute]) -> String {
    let mut lines = Vec::new();
    for attribute in attributes {
        if let Meta::NameValue(pair) = &attribute.meta
            && pair.path.is_ident("doc")
            && let Expr::Lit(ExprLit { lit: Lit::Str(line), .. }) = &pair.value
        {
            match line.value().trim() {
                "" => break,
                line => lines.push(line.to_string()),
            }
        }
    }
    lines.join(" ")
}

/// Returns `T` if `outer` is written as `wrapper<T>`, with or without a lifetime.
fn type_argument<'t>(outer: &'t Type, wrapper: &str) -> Option<&'t Type> {
    let Type::Path(path) = outer else { return None };
    let segment = path.path.segments.last().filter(|segment| segment.ident == wrapper)?;
    let PathArguments::AngleBracketed(arguments) = &segment.arguments else { return None };
    let GenericArgument::Type(inner) = arguments.args.last()? else { return None };
    Some(inner)
}

/// Returns whether the `Default` of a type says that there is no value. That of a number does not.
fn can_be_empty(value_type: &Type) -> bool {
    matches!(value_type, Type::Reference(_))
        || type_argument(value_type, "Option").is_some()
        || type_argument(value_type, "Vec").is_some()
}

/// Returns a field's type in a form that is valid outside the struct.
pub(crate) fn with_static_lifetimes(field_type: &Type) -> Type {
    struct MakeStatic;

    impl syn::fold::Fold for MakeStatic {
        fn fold_lifetime(&mut self, lifetime: syn::Lifetime) -> syn::Lifetime {
            syn::Lifetime::new("'static", lifetime.span())
        }
    }
    syn::fold::fold_type(&mut MakeStatic, field_type.clone())
}
