/* Prepares the CAs, the keystores and the revocation list of a cluster's directory.
 *
 * Nodes trust each other only through a CA that `cluster init` has generated. Without
 * --certificates, that CA and each node's certificate serve the clients too. */
#pragma once

#include "console/features/provision/cluster_files.h"

#define CA_KEY_FILE      "ca.key"
#define PEER_CA_KEY_FILE "peer-ca.key" /* takes its place if ca.pem is the operator's */
#define NEXT_CA_KEY_FILE "next-ca.key"

/* Adds the files, sets the truststores, and records the certificates in dir->after.credentials. */
enum err cluster_keys_prepare(struct preparation *p);
