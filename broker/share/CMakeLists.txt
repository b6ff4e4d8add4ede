module(share USES share_coordinator rpc replica log metadata config memory env wire base)
