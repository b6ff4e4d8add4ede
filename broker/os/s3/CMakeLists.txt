module(s3 USES aws env base LINKS PkgConfig::OPENSSL Threads::Threads)
