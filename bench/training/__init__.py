"""Records the profile that guides the compilation of the server: see bench/train."""
