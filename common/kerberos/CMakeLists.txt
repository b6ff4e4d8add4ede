module(kerberos USES sasl base LINKS Headers::GSSAPI)
