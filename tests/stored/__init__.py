"""Opens what every release has stored."""
