"""Tests of bench/compare. Build bench/Torc.DelayProxy, and run `python3 -B -m unittest` in bench."""
