using Torc.Cli.Client;
using Torc.Cli.Shell;
using Torc.Platform.Settings;

namespace Torc.Tests.Cli.Client;

public sealed class ClientTlsOptionsTests
{
    [Theory]
    [InlineData("", "", null)]
    [InlineData("", "TORC_TLS_MODE=optional TORC_TLS_CA_CERT_FILE=ca", null)]
    [InlineData("--cacert ca", "", "--tls --cacert ca")]
    [InlineData("", "TORC_TLS_MODE=required TORC_TLS_CA_CERT_FILE=ca TORC_TLS_CERT_FILE=node TORC_TLS_KEY_FILE=key", "--tls --cacert ca --cert node --key key")]
    [InlineData("", "TORC_TLS_MODE=required TORC_TLS_HTTP=off TORC_TLS_CLIENTS=same", "--tls --tls-only clients")]
    [InlineData("--cert mine", "TORC_TLS_CERT_FILE=node TORC_TLS_KEY_FILE=key", "--tls --cert mine")]
    public void Options_take_precedence_over_the_environment_variables_of_a_node(string options, string variables, string? expected)
    {
        Dictionary<string, string> environment = variables.Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(static text => text.Split('='))
            .ToDictionary(static pair => pair[0], static pair => pair[1]);
        ClientTlsOptions tls = ShellOptions.Read(options.Split(' ', StringSplitOptions.RemoveEmptyEntries), environment.GetValueOrDefault).Tls;
        (tls.IsEnabled ? tls.CommandLine : null).ShouldBe(expected);
    }

    [Fact]
    public void Environment_variable_names_match_the_server_settings() =>
        new[]
        {
            ClientTlsOptions.ModeVariable, ClientTlsOptions.ClientsVariable, ClientTlsOptions.HttpVariable,
            ClientTlsOptions.CaFileVariable, ClientTlsOptions.CertificateVariable, ClientTlsOptions.KeyVariable
        }.ShouldBe(
            new Setting[]
            {
                TlsSettings.Mode, TlsSettings.Clients, TlsSettings.Http,
                TlsSettings.AuthorityFile, TlsSettings.CertificateFile, TlsSettings.KeyFile
            }.Select(static setting => setting.EnvironmentName));

    [Theory]
    [InlineData("--cacert /no/such.crt", "--cacert: /no/such.crt does not exist")]
    [InlineData("--key some.key", "--key requires --cert")]
    [InlineData("--tls-only peers", "Use clients or http")]
    public void An_invalid_option_is_reported_with_its_cause(string options, string cause) =>
        Should.Throw<SettingException>(() => ShellOptions.Read(options.Split(' '), static _ => null).Tls.LoadAccess()).Message.ShouldContain(cause);
}
