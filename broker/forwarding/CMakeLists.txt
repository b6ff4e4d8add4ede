module(forwarding USES api rpc controller quorum security config env wire base)
