module(http_store USES aws env base LINKS PkgConfig::OPENSSL Threads::Threads)
