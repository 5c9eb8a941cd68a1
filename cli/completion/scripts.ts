/** Each script gets its completions from `krt __complete`, and falls back to file names if there are none. */
export const completionScripts: Readonly<Record<string, string>> = {
  bash: `# eval "$(krt completion bash)"
_krt_complete() {
  local i word words=() line=$COMP_LINE current="\${COMP_WORDS[COMP_CWORD]}" count=$COMP_CWORD
  if [[ $current == = ]]; then current= count=$((count + 1)); fi
  # Bash splits words at = and :, as in --context=arn:aws:eks. Join the parts that have no space between them.
  for ((i = 0; i < count; i++)); do
    word=\${COMP_WORDS[i]}
    if ((i > 0)) && [[ $line == "$word"* ]]; then words[\${#words[@]} - 1]+=$word; else words+=("$word"); fi
    line=\${line#*"$word"}
  done
  COMPREPLY=()
  while IFS= read -r word; do
    [[ $word == "$current"* ]] && COMPREPLY+=("$word")
  done < <(krt __complete -- "\${words[@]:1}" 2>/dev/null)
}
complete -o default -F _krt_complete krt
`,
  zsh: `#compdef krt
# eval "$(krt completion zsh)", after compinit
_krt() {
  local -a found
  found=(\${(f)"$(krt __complete -- "\${(@)words[2,CURRENT-1]}" 2>/dev/null)"})
  (( \${#found} )) && compadd -a found || _files
}
compdef _krt krt
`,
  fish: `# krt completion fish | source
function __krt_complete
  set -l words (commandline -opc)
  set -l found (krt __complete -- $words[2..] 2>/dev/null)
  if test (count $found) -gt 0
    printf '%s\\n' $found
  else
    __fish_complete_path (commandline -ct)
  end
end
complete -c krt -f -a "(__krt_complete)"
`,
};

export const shells = Object.keys(completionScripts);
