"""The check finds each kind of break in a small crate, and accepts compatible changes."""

import json
import subprocess
import tempfile
import unittest
from pathlib import Path

from check import JSON_FLAGS, RUSTDOC, breaks
from listing import Api
from signatures import Json

RELEASED = """
#[derive(Clone)] pub struct Open { pub a: u32 }
pub struct Closed { pub b: u32, private: u8 }
pub enum Kind { One, Two { c: u32 } }
#[non_exhaustive] pub enum Growing { First }
pub trait Subject { fn run(&self); }
impl Open { pub const fn get(&self, scale: u32) -> Option<Kind> { None } }
pub fn load(name: &str) -> Open { loop {} }
pub mod inner { pub use crate::Open; }
#[doc(hidden)] pub fn hidden() {}
mod parts { pub struct Draft { pub d: u32 } pub struct Shared { pub e: u32 } pub fn helper() {} }
#[doc(hidden)] pub mod internal { pub use crate::parts::*; }
#[doc(hidden)] pub mod old { pub mod path { pub use crate::parts::Shared; } }
pub struct Page { pub title: u32, #[doc(hidden)] pub draft: parts::Draft }
impl Page { #[doc(hidden)] pub const fn edit(_: &parts::Draft) {} #[doc(hidden)] pub fn share(_: parts::Shared) {} }
impl Page { pub fn preview() -> parts::Draft { loop {} } }
impl From<parts::Draft> for Page { fn from(_: parts::Draft) -> Page { loop {} } }
"""
BREAKING = [
    ("pub a: u32", "pub a: u32, pub new: u32", "demo::Open has exactly"),
    ("pub a: u32", "pub a: u32, new: u32", "demo::Open has exactly"),
    ("pub b: u32", "pub b: u64", "demo::Closed.b field"),
    ("One,", "One, New,", "demo::Kind has exactly"),
    ("c: u32", "c: u32, new: u32", "demo::Kind::Two has exactly"),
    ("pub enum Kind", "#[non_exhaustive] pub enum Kind", "demo::Kind has exactly"),
    ("scale: u32", "scale: u64", "demo::Open::get method"),
    ("const fn", "fn", "demo::Open::get can be called in constants"),
    ("name: &str", "name: &str, strict: bool", "demo::load fn"),
    ("pub fn load", "fn load", "demo::load fn"),
    ("pub fn hidden", "fn hidden", "demo::hidden fn"),
    ("pub use crate::Open;", "", "demo::inner::Open names"),
    ("#[derive(Clone)]", "", "demo::Open impl Clone"),
    ("private: u8", "private: std::rc::Rc<u8>", "demo::Closed impl Send"),
    ("fn run(&self);", "fn run(&self); fn stop(&self);", "demo::Subject requires exactly"),
    ("pub e: u32", "pub e: u64", "demo::old::path::Shared.e field"),
    ("pub fn share", "fn share", "demo::Page::share fn"),
    ("pub fn preview", "fn preview", "demo::Page::preview fn"),
    ("pub title: u32", "pub title: u64", "demo::Page.title field"),
]
COMPATIBLE = [
    ("private: u8", "private: u8, pub new: u32"),
    ("First", "First, Second"),
    ("scale: u32", "factor: u32"),
    ("fn run(&self);", "fn run(&self); fn stop(&self) {}"),
    ("#[derive(Clone)]", "#[derive(Clone, Debug)]"),
    ("pub enum Kind { One, Two { c: u32 } }", "pub mod a { pub enum Kind { One, Two { c: u32 } } } pub use a::*;"),
    ("pub enum Kind", "pub type Kind = A; pub enum A"),
    ("pub enum Kind", "#[doc(hidden)] pub use A as Kind; pub enum A"),
    ("pub mod inner", "#[doc(hidden)] pub mod inner"),
    ("pub d: u32", "pub other: u64"),
    ("pub fn helper() {}", ""),
    ("pub use crate::parts::*;", "pub use crate::parts::Draft;"),
    (", #[doc(hidden)] pub draft: parts::Draft", ""),
    ("#[doc(hidden)] pub const fn edit(_: &parts::Draft) {}", ""),
    ("impl From<parts::Draft> for Page { fn from(_: parts::Draft) -> Page { loop {} } }", ""),
]


def document(source: str) -> dict[str, Json]:
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, "demo.rs").write_text(source)
        command = [str(RUSTDOC), *JSON_FLAGS, "--edition=2024", "--out-dir=.", "demo.rs"]
        subprocess.run(command, cwd=directory, check=True)
        return {"demo": json.loads(Path(directory, "demo.json").read_text(encoding="utf-8"))}


class Check(unittest.TestCase):
    def breaks(self, old: str, new: str) -> list[str]:
        self.assertIn(old, RELEASED)
        return breaks(self.released, document(RELEASED.replace(old, new)))

    def setUp(self) -> None:
        self.released = Api(document(RELEASED), set()).lines()

    def test_breaking_changes_are_found(self) -> None:
        for old, new, expected in BREAKING:
            with self.subTest(new=new):
                self.assertIn(f"- {expected}", "\n".join(self.breaks(old, new)))

    def test_compatible_changes_are_accepted(self) -> None:
        for old, new in COMPATIBLE:
            with self.subTest(new=new):
                self.assertEqual(self.breaks(old, new), [])


if __name__ == "__main__":
    unittest.main()
