module(share USES share_coordinator rpc replica tier log metadata config memory env wire base)
