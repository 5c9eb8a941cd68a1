/** Provides uv, Poetry, PDM or Pipenv. If the image lacks the tool, pip installs it once. */
import { obtain } from "../obtain.ts";
import { identityOf } from "./interpreter.ts";
import { pipInstall } from "./plan-pip.ts";
import type { Tool } from "./plan-types.ts";
import { type PythonContext, PythonInstaller, type ToolCommand } from "./python-installer.ts";

export async function obtainTool(context: PythonContext, { name, requirements }: Tool): Promise<ToolCommand> {
  const { interpreter, plan, deps } = context;
  const inImage = interpreter.tools[name];
  // The image's tool may lack a plugin.
  if (inImage !== undefined && requirements.length === 1) return { path: inImage };

  const options = plan.pipOptions.filter((option) => /^--(index-url|trusted-host)=/.test(option));
  const installation = await obtain(context, {
    description: name,
    isQuiet: true,
    inputs: ["python tool", identityOf(interpreter), requirements, options],
    async fill(installer) {
      const python = new PythonInstaller(context, installer);
      await python.step(pipInstall(["--quiet", ...options, ...requirements]), { subject: name });
      await python.run(name, name, { args: [interpreter.path, "-m", "compileall", "-qq", "venv/lib"] }).catch(() => {});

      // A console script names the directory in which it was installed, which differs between Pods.
      const programs = name === "uv" ? { uv: 'uv"', uvx: 'uvx"' } : { [name]: `python" -I -m ${name}` };
      await deps.files.makeDirectory(`${installer.directory}/commands`);
      for (const [command, program] of Object.entries(programs)) {
        const script = `#!/bin/sh\nexec "\${0%/*}/../venv/bin/${program} "$@"\n`;
        await deps.files.writeFile(`${installer.directory}/commands/${command}`, Buffer.from(script), 0o755);
      }
    },
  });

  return { path: `${installation}/commands/${name}`, installation };
}
