/** Actions in JavaScript: their own program, with the variables that a runner of GitHub gives it. */
import type { Map_ } from "./model.ts";

/**
 * The program around that of the action. Names of inputs may have characters that no shell takes, so they come by number; what the action
 * keeps for its `post` lies in a file.
 */
const wrapper = [
  'const fs=require("fs"),[main,file,...names]=process.argv.slice(1);',
  'names.forEach((name,index)=>{process.env["INPUT_"+name.replace(/ /g,"_").toUpperCase()]=process.env["GH_INPUT_"+index]??""});',
  'process.env.GITHUB_STATE=file;fs.appendFileSync(file,"");',
  'const lines=fs.readFileSync(file,"utf8").split(/\\r?\\n/);',
  "for(let at=0;at<lines.length;at++){const [,name,end]=/^([^=<]+)<<(.*)$/.exec(lines[at])??[];",
  'if(end!==undefined){const value=[];while(++at<lines.length&&lines[at]!==end)value.push(lines[at]);process.env["STATE_"+name]=value.join("\\n")}',
  'else{const cut=lines[at].indexOf("=");if(cut>0)process.env["STATE_"+lines[at].slice(0,cut)]=lines[at].slice(cut+1)}}',
  // Older actions print their outputs.
  "const write=process.stdout.write.bind(process.stdout),id=process.env.KRUNTIME_RUN_UID;",
  "process.stdout.write=(text,...rest)=>{const [,name,value]=/^::set-output name=([^:,]+),?::(.*)\\n$/.exec(text)??[];",
  'if(name)fs.appendFileSync(process.env.GITHUB_OUTPUT,[name+"<<"+id,value.replace(/%(0A|0D|25)/g,decodeURIComponent),id,""].join("\\n"));',
  'return write(name?"":text,...rest)};',
  'import(require("url").pathToFileURL(main).href);',
].join("");

const quote = (text: string) => `'${text.replaceAll("'", `'\\''`)}'`;

/**
 * The command that runs a program of an action.
 *
 * @param program path of the program in the action
 * @param names of its inputs, whose values are in `GH_INPUT_0` and so on
 * @param step name of the step, which keeps the state
 */
export function javascriptCommand(program: string, names: readonly string[], step: string): string {
  const words = [program, ...names].map(quote);
  return `gh_node -e ${quote(wrapper)} "$GITHUB_ACTION_PATH"/${words[0]} "$GH/state-${step}" ${words.slice(1).join(" ")}\n`;
}

/** `node20` and the like. */
export const isJavascript = (runs: Map_ | undefined): boolean => /^node\d+$/.test(String(runs?.using));
