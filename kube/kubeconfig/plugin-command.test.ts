import { win32 } from "node:path";
import { expect, test } from "vitest";
import { pluginCommand } from "./plugin-command.ts";

const files = ["C:\\Program Files\\az.cmd", "C:\\bin\\az.exe", "C:\\bin\\aws.exe", "C:\\kube\\bin\\login.exe"];
const env = { PATH: '.;"C:\\Program Files";C:\\bin', ComSpec: "C:\\Windows\\cmd.exe" };
const onWindows = (command: string, ...args: string[]) =>
  pluginCommand(command, args, "C:\\kube\\config", {
    platform: "win32",
    env,
    isFile: (path) => files.includes(path) || path === win32.resolve("planted.exe"),
  });

test.each([
  ["aws", "C:\\bin\\aws.exe"],
  ["aws.exe", "C:\\bin\\aws.exe"],
  ["./bin/login", "C:\\kube\\bin\\login.exe"],
  ["bin\\login.exe", "C:\\kube\\bin\\login.exe"],
  ["C:/bin/az", "C:\\bin\\az.exe"],
])("on Windows, the plugin %s is %s", (command, file) => {
  expect(onWindows(command, "100%")).toEqual({ file, args: ["100%"] });
});

test("on Windows, a plugin is not searched in the current directory", () => {
  expect(onWindows("planted")).toBeUndefined();
});

test("a batch file runs in cmd.exe, with quotes around special characters", () => {
  expect(onWindows("az", "get-token", "a & b", "", "C:\\my dir\\")).toEqual({
    file: "C:\\Windows\\cmd.exe",
    args: ["/d", "/v:off", "/s", "/c", '""C:\\Program Files\\az.cmd" get-token "a & b" "" "C:\\my dir\\\\""'],
    windowsVerbatimArguments: true,
  });
});

test.each(['a" & calc', "%PATH%", "a\nb"])("a batch file cannot receive the argument %j", (argument) => {
  expect(() => onWindows("az", argument)).toThrow("pass such a value in the plugin's env");
});
