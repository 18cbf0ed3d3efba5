# Settings of this node. `metad --help` lists all of them. `metadctl setup` replaces this file, unless you have changed
# a setting in it. To start a cluster by hand, set these first:
#
# id: 1
# initial_cluster: 1=10.0.0.1:21001,2=10.0.0.2:21001,3=10.0.0.3:21001
# listen_cluster: 10.0.0.1:21001
# listen_manage: 10.0.0.1:9611
# cluster_token_file: /etc/metad/cluster-token
# manage_token_file: /etc/metad/manage-token
# tls_cert: /etc/metad/node-1.crt
# tls_key: /etc/metad/node-1.key
# tls_ca: /etc/metad/ca.crt
#
# An invited learner (a read replica that joins with an invitation) needs none of the settings above. It needs only a
# file that contains the output of `metadctl member invite -o value`:
#
# invitation_file: /etc/metad/invitation

# If you change data_dir, also run `systemctl edit metad`, and add the new directory to RequiresMountsFor= in the [Unit]
# section and to ReadWritePaths= in the [Service] section.
data_dir: /var/lib/metad
