//! Rewrites the links of a page that is served through a proxy.

/// The attributes whose value is a URL.
const ATTRIBUTES: [&str; 10] = [
    "action",
    "background",
    "cite",
    "data",
    "formaction",
    "href",
    "longdesc",
    "manifest",
    "poster",
    "src",
];

/// Replaces each quoted URL in a tag for which `relocate` has a replacement.
pub(crate) fn rewrite(mut page: &str, relocate: &dyn Fn(&str) -> Option<String>) -> String {
    let mut out = String::with_capacity(page.len());
    while let Some(start) = page.find('<') {
        out.push_str(&page[..start]);
        page = &page[start..];
        let is_script = page
            .get(..7)
            .is_some_and(|tag| tag.eq_ignore_ascii_case("<script"));
        let text_end = if page.starts_with("<!--") {
            "-->"
        } else {
            page = rewrite_tag(page, relocate, &mut out);
            if is_script { "</script" } else { "" }
        };
        let (text, rest) = page.split_at(page.find(text_end).unwrap_or(page.len()));
        out.push_str(text);
        page = rest;
    }
    out + page
}

/// Copies the tag at the start of `page`, and returns what follows its attributes.
fn rewrite_tag<'a>(
    mut page: &'a str,
    relocate: &dyn Fn(&str) -> Option<String>,
    out: &mut String,
) -> &'a str {
    loop {
        let (before, rest) = page.split_at(page.find(['"', '\'', '>']).unwrap_or(page.len()));
        out.push_str(before);
        let quote = rest.get(..1).filter(|quote| *quote != ">");
        let Some((quote, (value, after))) =
            quote.and_then(|quote| Some((quote, rest[1..].split_once(quote)?)))
        else {
            return rest;
        };
        let name = before
            .trim_end_matches(['=', ' '])
            .split_whitespace()
            .next_back()
            .unwrap_or_default();
        let is_url = ATTRIBUTES
            .iter()
            .any(|known| known.eq_ignore_ascii_case(name));
        let replacement = is_url.then(|| relocate(value)).flatten();
        out.extend([quote, replacement.as_deref().unwrap_or(value), quote]);
        page = after;
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_urls_in_tags_change() {
        let relocate = |url: &str| url.starts_with('/').then(|| format!("/proxy{url}"));
        // `@` marks where the prefix belongs.
        for page in [
            r#"<a href="@/a">href="/b"</a><IMG alt="/c>" SRC = '@/d'>"#,
            r#"<a href="a"><!-- <a href="/b"> --><a href="@/c">"#,
            r#"<script src="@/a">x = '<a href="/b">'</script><a href="@/c">"#,
            r#"<é "<a href='/unclosed"#,
            "<",
        ] {
            let rewritten = super::rewrite(&page.replace('@', ""), &relocate);
            assert_eq!(rewritten, page.replace('@', "/proxy"));
        }
    }
}
