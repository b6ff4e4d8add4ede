module(tier_reader USES tier_metadata tier_format log_format metrics metadata config memory env wire base)
