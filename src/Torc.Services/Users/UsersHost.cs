using Torc.Node;
using Torc.Node.Clients.Access;
using Torc.Platform.Settings;

namespace Torc.Services.Users;

/// <summary>
/// Configures a node's <see cref="AccessControl"/> from its settings and files, before any client connects.
/// </summary>
internal sealed class UsersHost : IDisposable
{
    private readonly AuditFile? _audit;

    /// <exception cref="SettingException">The ACL file is invalid, or the audit log cannot be written.</exception>
    internal UsersHost(TorcNode node, LiveSettings live, ILogger log)
    {
        AccessControl access = node.Access;
        SettingValues settings = live.Current;
        Configure(access, settings);
        live.Changed += (_, now) => Configure(access, now);
        string file = settings.Get(UserSettings.File);
        if (file.Length > 0 && access.UseFile(new UserFile(file)) is { } problem)
            throw new SettingException($"{UserSettings.File.Name} ({settings.SourceOf(UserSettings.File)}): {problem}");
        // Rescue mode ignores the cluster's users, so that an operator who is locked out can repair them.
        if (settings.Get(UserSettings.Rescue) == SwitchChoice.On)
        {
            if (settings.Passwords.Count == 0)
                throw new SettingException(
                    $"{UserSettings.Rescue.Name} would allow anyone to connect. Set {SettingTable.RequirePass.Name} as "
                    + "well.");
            access.EnterRescueMode();
            log.Rescued();
        }
        if (access.FileAllowsAnonymous)
            log.UserFileLeavesNodeOpen(file);
        if (access.IsFileOverridden)
            log.UserFileOverruled(file);
        if (access.IsPasswordOverridden && settings.Passwords.Count > 0)
            log.PasswordOverruled();
        if (settings.Get(UserSettings.AuditLog) is not { Length: > 0 } audit)
            return;
        _audit = new AuditFile(audit, () => node.View.Self, log);
        access.Audit = _audit.Add;
    }

    public void Dispose() => _audit?.Dispose();

    private static void Configure(AccessControl access, SettingValues settings)
    {
        access.AllChannelsByDefault = settings.Get(UserSettings.DefaultChannels) == ChannelsChoice.All;
        access.Denials.LengthMax = settings.Get(UserSettings.AclLogLengthMax);
    }
}
