module(share USES share_coordinator rpc replica tier tier_reader log metadata config memory env wire base)
