{{/*
Refuses an upgrade that changes a setting by which the pods find each other. Otherwise
each replaced pod would lose the running pods and create a new cluster, and the old
cluster would end with its last pod. The check compares the new settings with all
StatefulSets that this release already has, whatever their names are. While a user replaces
the StatefulSet, it compares them with the ConfigMap, which stays, and has another name only
if the upgrade changes the name.
*/}}
{{- define "parking.unchanged" -}}
{{- $hasSet := false -}}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items -}}
{{- if include "parking.isOfRelease" (dict "root" $ "object" .) -}}
{{- $hasSet = true -}}
{{- include "parking.sameSettings" (dict "root" $ "object" .) -}}
{{- include "parking.sameCookie" (dict "root" $ "pod" .spec.template) -}}
{{- include "parking.sameVolumes" (dict "root" $ "set" .) -}}
{{- end -}}
{{- end -}}
{{- if and .Release.IsUpgrade (not $hasSet) -}}
{{- $configs := list (lookup "v1" "ConfigMap" .Release.Namespace (include "parking.fullname" .)) | compact -}}
{{- if not $configs -}}{{- $configs = (lookup "v1" "ConfigMap" .Release.Namespace "").items -}}{{- end -}}
{{- range $configs -}}
{{- if include "parking.isOfRelease" (dict "root" $ "object" .) -}}
{{- include "parking.sameSettings" (dict "root" $ "object" .) -}}
{{- with lookup "v1" "Pod" $.Release.Namespace (printf "%s-0" .metadata.name) -}}
{{- include "parking.sameCookie" (dict "root" $ "pod" .) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end }}

{{- define "parking.isOfRelease" -}}
{{- $labels := default dict .object.metadata.labels -}}
{{- if and (eq "parking" (get $labels "app.kubernetes.io/part-of")) (eq .root.Release.Name (get $labels "app.kubernetes.io/instance")) -}}
true
{{- end -}}
{{- end }}

{{/*
The object is the StatefulSet or the ConfigMap, which have the same name and labels. If the
pods have volumes and none is ready, a change cannot split a running cluster. It may be the
correction after an install that forgot the cluster or the ledger of the volumes.
*/}}
{{- define "parking.sameSettings" -}}
{{- $config := lookup "v1" "ConfigMap" .root.Release.Namespace .object.metadata.name -}}
{{- $is := include "parking.settings" .root | fromYaml -}}
{{- $was := get (default dict $config.data) "parking.yaml" | fromYaml | default $is -}}
{{- $hasVolumes := dig "spec" "volumeClaimTemplates" false .object -}}
{{- if and $hasVolumes (not (dig "status" "readyReplicas" 0 .object)) -}}{{- $was = $is -}}{{- end -}}
{{- range list
      (list "fullnameOverride or nameOverride" .object.metadata.name (include "parking.fullname" .root))
      (list "nameOverride" (get .object.metadata.labels "app.kubernetes.io/name") (include "parking.name" .root))
      (list "cluster" $was.cluster $is.cluster)
      (list "gossip.port" (trimPrefix ":" $was.bind) (trimPrefix ":" $is.bind))
      (list "clusterDomain" $was.discover $is.discover)
      (list "ledger" (default "crdt" $was.ledger) (default "crdt" $is.ledger)) -}}
{{- if ne (index . 1) (index . 2) -}}
{{- $advice := "install a second release with the new one (its lot starts empty)" -}}
{{- if and $hasVolumes (has (index . 0) (list "gossip.port" "clusterDomain")) -}}
{{- $advice = "uninstall and reinstall with the new one (the volumes keep the lot)" -}}
{{- end -}}
{{- fail (printf "%s: the running pods use %s, so pods with %s wouldn't be able to join them; keep the old value, or %s" (index . 0) (index . 1) (index . 2) $advice) -}}
{{- end -}}
{{- end -}}
{{- end }}

{{- define "parking.sameCookie" -}}
{{- $secret := "" -}}
{{- $key := "" -}}
{{- range .pod.spec.volumes -}}
{{- if eq .name "cookie" -}}{{- $secret = .secret.secretName -}}{{- end -}}
{{- end -}}
{{- range (first .pod.spec.containers).env -}}
{{- if eq .name "PARKING_COOKIE_FILE" -}}{{- $key = base .value -}}{{- end -}}
{{- end -}}
{{- $was := include "parking.cookieIn" (dict "namespace" .root.Release.Namespace "secret" $secret "key" $key) -}}
{{- if not $was -}}
{{- fail (printf "cookie: the running pods read their cookie from the Secret %s, but it has no key %s; put their cookie back there first, or new pods won't be able to join them" $secret $key) -}}
{{- end -}}
{{- if ne $was (include "parking.cookie" .root) -}}
{{- fail (printf "cookie: the Secret %s doesn't hold the running pods' cookie, so new pods wouldn't be able to join them; first copy their cookie from the Secret %s, key %s (to change it afterwards, see docs/containers.md)" (include "parking.secret" .root) $secret $key) -}}
{{- end -}}
{{- end }}

{{/*
Kubernetes would refuse other volumes too, but only after Helm has changed other objects,
and without naming the value. It may spell a size differently: 1024Mi becomes 1Gi.
*/}}
{{- define "parking.sameVolumes" -}}
{{- $was := "" -}}
{{- range .set.spec.volumeClaimTemplates -}}
{{- $was = list (include "parking.bytes" .spec.resources.requests.storage) (default "" .spec.storageClassName) | join " " -}}
{{- end -}}
{{- $is := "" -}}
{{- with include "parking.persistence" .root | fromYaml -}}
{{- $is = list (include "parking.bytes" .size) .storageClass | join " " -}}
{{- end -}}
{{- if ne $was $is -}}
{{- fail (printf "persistence: Kubernetes cannot change the volumes of the StatefulSet %s; keep the old values, or replace the StatefulSet while its pods keep running (see docs/containers.md)" .set.metadata.name) -}}
{{- end -}}
{{- end }}
