//! The desk: labs and exams in a browser.

#![forbid(unsafe_code)]
