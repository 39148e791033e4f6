//! One field of a struct of keys, and the code that declares and reads it.
//!
//! The generated code expects the support module of `winstorm-language` under the name `__derive`.

use crate::attributes::Attributes;
use proc_macro2::{Span, TokenStream};
use quote::{format_ident, quote, quote_spanned};
use syn::ext::IdentExt;
use syn::{
    Data, DataStruct, DeriveInput, Error, Expr, ExprLit, Fields, FieldsNamed, GenericArgument,
    Ident, Lit, LitStr, Meta, PathArguments, Result, Type, Visibility,
};

const ATTRIBUTES: &[&str] =
    &["required", "default", "range", "kind", "name", "flatten", "one_of", "keywords", "setting"];

/// The meaning of a field.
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
    is_setting: bool,
    /// The expression for the `Kind`, unless the type determines it.
    kind: Option<TokenStream>,
    default: Option<DefaultValue>,
}

/// The literal of a `default` attribute, in the forms that the generated code needs.
struct DefaultValue {
    /// The value as a scenario would write it.
    text: String,
    /// The value as the help text shows it.
    shown: String,
    /// An expression of the type `Toml`.
    expression: TokenStream,
}

impl DefaultValue {
    fn parse(literal: &Lit) -> Result<DefaultValue> {
        match literal {
            Lit::Bool(switch) => Ok(DefaultValue {
                text: switch.value.to_string(),
                shown: format!("`{}`", switch.value),
                expression: quote!(__derive::Toml::Switch(#switch)),
            }),
            Lit::Int(number) => Ok(DefaultValue {
                text: number.base10_digits().into(),
                shown: number.base10_digits().into(),
                expression: quote!(__derive::Toml::Integer(Some(#number))),
            }),
            Lit::Str(text) => Ok(DefaultValue {
                text: format!("{:?}", text.value()),
                shown: format!("`{}`", text.value()),
                expression: quote!(__derive::Toml::Text(#text.into())),
            }),
            _ => Err(Error::new(literal.span(), "a default is a boolean, an integer or a string")),
        }
    }
}

impl Role {
    pub(crate) fn parse(field: &syn::Field, name: &Ident) -> Result<Role> {
        let attributes = Attributes::of_field(field, ATTRIBUTES)?;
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

impl Key {
    fn new(field: &syn::Field, name: &Ident, attributes: Attributes) -> Result<Key> {
        let error = |message| Err(Error::new(name.span(), message));
        if name == "keys" || name == "spec" {
            return error("the constant of this name is taken; rename the field, and use `name`");
        }
        if attributes.name.as_ref().is_some_and(|name| name.value().is_empty()) {
            return error("the name of a key cannot be empty");
        }
        let mut help = help_of(field)?;
        let inner = type_argument(&field.ty, "Spanned");
        let value_type = inner.unwrap_or(&field.ty).clone();
        let mut default = None;
        if let Some(literal) = &attributes.default {
            if help.contains("Default:") {
                return error("remove \"Default:\" from the doc comment; `default` adds it");
            }
            if matches!(value_type, Type::Reference(_)) {
                return error("a key with a `default` needs an owned type, such as `String`");
            }
            let value = DefaultValue::parse(literal)?;
            help += &format!(" Default: {}.", value.shown);
            default = Some(value);
        } else if !can_be_empty(&value_type) {
            return error("a key needs a `default`, or a type such as `Option` that can be empty");
        }
        Ok(Key {
            field: name.clone(),
            is_required: attributes.has("required"),
            is_setting: attributes.has("setting"),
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

    /// Returns a constant expression for the `Key`. It fails to compile, with an error at the
    /// field, if the type, the kind and the default do not agree.
    pub(crate) fn declaration(&self) -> TokenStream {
        let Key { name, help, is_required, is_setting, .. } = self;
        let span = self.field.span();
        let value_type = with_static_lifetimes(&self.value_type);
        let natural = quote_spanned!(span=> <#value_type as __derive::Value>::KIND);
        let kind = self.kind.as_ref().unwrap_or(&natural);
        let mut checks = TokenStream::new();
        if self.kind.is_some() {
            checks.extend(check_kind(name, &natural, span));
        }
        if let Some(DefaultValue { text: default, .. }) = &self.default {
            let message = format!("the default of `{name}` is invalid, or not simple; see `Keys`");
            checks.extend(quote_spanned! {span=>
                assert!(__derive::accepts_default(&#natural, &KIND, #default), #message);
            });
        }
        quote!({
            const KIND: __derive::Kind = #kind;
            #checks
            let key = __derive::key(#name, KIND, #help);
            __derive::Key { required: #is_required, is_setting: #is_setting, ..key }
        })
    }

    /// Returns an expression that reads the field from `table`. `declared` names its `Key`.
    pub(crate) fn reader(&self, declared: &Ident) -> TokenStream {
        let name = &self.name;
        let value = match &self.default {
            Some(DefaultValue { expression: default, .. }) => {
                quote!(__derive::read_or_default(table, #name, &#declared.kind, #default))
            }
            None => quote!(__derive::read_or_empty(table, #name, &#declared.kind)),
        };
        if self.is_spanned { quote!(__derive::Spanned::new(table, #name, #value)) } else { value }
    }
}

/// Returns the fields of the struct that a derive is applied to.
pub(crate) fn named_fields(input: &DeriveInput) -> Result<&FieldsNamed> {
    match &input.data {
        Data::Struct(DataStruct { fields: Fields::Named(fields), .. }) => Ok(fields),
        _ => Err(Error::new(input.ident.span(), "expected a struct with named fields")),
    }
}

/// Returns an associated `constant` that holds the `name` of a key.
pub(crate) fn name_constant(visibility: &Visibility, constant: &Ident, name: &str) -> TokenStream {
    let doc = format!("The name of the key `{name}`.");
    quote!(#[doc = #doc] #visibility const #constant: &'static str = #name;)
}

/// Returns a statement that fails at `span` unless a type of the kind `natural` can hold the
/// constant `KIND`.
pub(crate) fn check_kind(name: &str, natural: &TokenStream, span: Span) -> TokenStream {
    let message = format!("the type of `{name}` cannot hold its kind or range");
    quote_spanned!(span=> assert!(__derive::can_hold(&#natural, &KIND), #message);)
}

/// Returns the first paragraph of a field's doc comment as one line.
pub(crate) fn help_of(field: &syn::Field) -> Result<String> {
    let mut lines = Vec::new();
    for attribute in &field.attrs {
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
    if lines.is_empty() {
        let message = "a key needs a doc comment, which becomes its help text";
        return Err(Error::new_spanned(&field.ident, message));
    }
    Ok(lines.join(" "))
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
