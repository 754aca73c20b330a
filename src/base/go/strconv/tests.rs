use super::*;

#[test]
fn quotes_as_go_does() {
    assert_eq!(quote(b"plain"), r#""plain""#);
    assert_eq!(quote("<&>é".as_bytes()), "\"<&>é\"");
    assert_eq!(quote(b"\xff\x01\x7f\\\""), r#""\xff\x01\x7f\\\"""#);
    assert_eq!(quote(b"\n\t\r\x00\x0b"), r#""\n\t\r\x00\v""#);
    assert_eq!(
        quote("\u{a0}\u{200b}\u{feff}\u{e000}".as_bytes()),
        r#""\u00a0\u200b\ufeff\ue000""#
    );
    assert_eq!(quote("日本😀e\u{301}".as_bytes()), "\"日本😀e\u{301}\"");
    assert_eq!(quote_char('x'), "'x'");
}

#[test]
fn unquotes_what_it_quotes() {
    for text in [
        &b"plain"[..],
        b"\xff\x01\x7f\\\"",
        "日本".as_bytes(),
        b"",
        b"\n\t",
    ] {
        let quoted = quote(text);
        assert_eq!(
            unquote(quoted.as_bytes()).unwrap(),
            (text.to_vec(), &b""[..])
        );
    }
    assert_eq!(
        unquote(b"\"\\u00e9\\101\\x41\" rest").unwrap(),
        ("éAA".as_bytes().to_vec(), &b" rest"[..])
    );
    assert!(unquote(b"\"open").is_err());
    assert!(unquote(b"bare").is_err());
}

#[test]
fn number_errors_match_go() {
    assert_eq!(parse_i64(b"-12", 10), Ok(-12));
    assert_eq!(parse_i64(b"0x10", 0), Ok(16));
    assert_eq!(parse_i64(b"010", 0), Ok(8));
    assert_eq!(
        parse_u64(b"a7be38d986537a7c", 16),
        Ok(0xa7be_38d9_8653_7a7c)
    );
    assert_eq!(
        parse_i64(b"abc", 10).unwrap_err().to_string(),
        r#"strconv.ParseInt: parsing "abc": invalid syntax"#
    );
    assert_eq!(
        parse_i64(b"99999999999999999999", 0)
            .unwrap_err()
            .to_string(),
        r#"strconv.ParseInt: parsing "99999999999999999999": value out of range"#
    );
    assert_eq!(parse_i64(b"-9223372036854775808", 10), Ok(i64::MIN));
    assert!(parse_i64(b"9223372036854775808", 10).is_err());
    assert!(parse_u64(b"-1", 10).is_err());
    assert_eq!(
        parse_bool(b"maybe").unwrap_err().to_string(),
        r#"strconv.ParseBool: parsing "maybe": invalid syntax"#
    );
}

#[test]
fn numbers_respect_their_size_and_separators() {
    for (text, expected) in [
        ("1_0", Ok(10)),
        ("0x_f", Ok(15)),
        ("1__0", Err(Reason::Syntax)),
        ("_1", Err(Reason::Syntax)),
        ("1_", Err(Reason::Syntax)),
        ("0x", Err(Reason::Syntax)),
        ("-128", Ok(-128)),
        ("128", Err(Reason::Range)),
        ("999x", Err(Reason::Range)),
    ] {
        assert_eq!(
            parse_int(text.as_bytes(), 0, 8).map_err(|error| error.reason),
            expected,
            "{text}"
        );
    }
    assert_eq!(
        atoi("1_0").unwrap_err().to_string(),
        r#"strconv.Atoi: parsing "1_0": invalid syntax"#
    );
}
