"""Opens what every release has stored.

An archive broker-RELEASE-clean or -crash has one node's data and its object store, after a clean stop or after kill
-9. In a crashed directory of 0.9.0 or later, the last two records of the topic `recent` are only in the journal.
0.11.0-young was stopped in the cluster's first minute, when its stored rows had no version, and
0.11.0-young-then-next then ran 0.12.0. The two builds before 0.9.0 are named by their commits. The keys and passwords
in the archives protect nothing.
"""
