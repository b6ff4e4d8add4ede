module(setup USES server security config log_format env net_layers secrets base)
