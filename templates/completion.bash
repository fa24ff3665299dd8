# omnikv: completion for bash
_omnikv() {
  local line="${COMP_LINE:0:COMP_POINT}" word kept last='(\\.|[^[:space:]\\])*$'
  # readline replaces only $2, the text after the last word break (such as : or @).
  # The rest of the word stays on the line; read removes its backslashes.
  [[ "${line%"$2"}" =~ $last ]]
  IFS= read kept <<<"${BASH_REMATCH[0]}"
  COMPREPLY=()
  while IFS= read -r word; do
    word="${word#"$kept"}"
    [[ -z "$word" ]] || printf -v word '%q' "$word"
    COMPREPLY+=("${word//\\,/,}")
  done < <(omnikv complete "$line" 2>/dev/null)
}
complete -o default -F _omnikv omnikv
