module(share USES share_coordinator rpc replica tier tier_reader log metrics metadata config memory env wire base)
