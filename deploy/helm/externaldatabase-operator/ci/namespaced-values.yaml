# Restricts the operator to two namespaces.
namespaces: [team-a, team-b]
