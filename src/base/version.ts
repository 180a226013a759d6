/** The versions that this server reports. */

/** Its own: that of package.json. */
export const WATCHRAFT_VERSION = '0.3.0';

/** The version of etcd whose API it serves. */
export const SERVER_VERSION = '3.7.1';
/** The version that all members understand. */
export const CLUSTER_VERSION = '3.7.0';
/** The format of what is stored, in etcd's numbering. */
export const STORAGE_VERSION = '3.7.0';
