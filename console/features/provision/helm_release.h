/* The input of the Helm chart in conf/helm/barnabas: a Secret with the files of every node, under
 * the keys POD.FILE, and the values that must agree with those files.
 *
 * A pod reads its files only when it starts. The value `revision` is in the pod template, and
 * changes when a file of an existing node does, so adding a node restarts no other. */
#pragma once

#include "console/features/provision/cluster_files.h"

#define HELM_SECRET_FILE "secret.json"
#define HELM_VALUES_FILE "values.yaml"

struct helm_release {
    char name[64];
    char namespace_name[64];
};

/* Reads the names from the first host. Both are "" unless that is the name of a pod. */
struct helm_release helm_release_of(const struct cluster_layout *layout);
/* Adds both files if the cluster is on Kubernetes. Call it after the nodes' files have been added.
 * Returns ERR_INVALID if the chart cannot run the cluster. */
enum err helm_release_prepare(const struct preparation *p);
