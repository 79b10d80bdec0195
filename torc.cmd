@echo off
rem Runs this checkout's Release build on Windows, and builds it the first time. Example: .\torc dev
rem That build creates torc.exe next to this file, which then runs instead: see src\Torc.Server\Launcher.targets.
setlocal
set "program=%~dp0src\Torc.Server\bin\Release\net10.0\torc.dll"
if exist "%program%" goto run
dotnet build -c Release "%~dp0src\Torc.Server" 1>&2
if errorlevel 1 exit /b 1
:run
dotnet "%program%" %*
exit /b %errorlevel%
